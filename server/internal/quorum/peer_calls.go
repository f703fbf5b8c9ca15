package quorum

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
)

// Prefix begins the paths of all calls between members.
const Prefix = "/peer/"

const (
	raftPath     = Prefix + "raft"
	statusPath   = Prefix + "status"
	databasePath = Prefix + "database"
	filesPath    = Prefix + "files"
	mirrorPath   = Prefix + "mirror"
	keysPath     = Prefix + "keys"
)

// stall ends a transfer that makes no progress for this long.
const stall = 30 * time.Second

func newTransport(config *tls.Config, dial DialFunc) *http.Transport {
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	return &http.Transport{
		DialContext: dial, TLSClientConfig: config,
		TLSHandshakeTimeout: dialTimeout, MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute,
		DisableCompression: true,
	}
}

// Handler serves the calls of other members. The caller must have made sure that the connection passes Verify.
func (g *Group) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+raftPath, g.streams)
	mux.HandleFunc("GET "+statusPath, g.serveStatus)
	mux.HandleFunc("POST "+keysPath, g.serveKeys)
	if g.Database != nil {
		mux.HandleFunc("GET "+databasePath, g.serveDatabase)
		mux.HandleFunc("GET "+filesPath, func(w http.ResponseWriter, _ *http.Request) {
			all, err := g.listFiles()
			answer(patientWriter{w}, all, err)
		})
		mux.HandleFunc(filesPath+"/{folder}/{name}", g.serveFile)
		mux.HandleFunc("POST "+mirrorPath, g.serveMirror)
	}
	return mux
}

func answer(w http.ResponseWriter, result any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(result)
}

// send returns a response with the status 200. It posts body, unless that is nil.
func (g *Group) send(ctx context.Context, to Peer, path string, body any) (*http.Response, error) {
	method, text := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		text, _ = json.Marshal(body) // only plain values
	}
	request, err := http.NewRequestWithContext(ctx, method, "https://"+to.Address+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	response, err := g.Transport().RoundTrip(request)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	defer response.Body.Close()
	reason, _ := io.ReadAll(io.LimitReader(response.Body, 1024))
	return nil, errors.New(strings.TrimSpace(string(reason)))
}

// Call sends a request to a member, and decodes its answer into result.
func (g *Group) Call(ctx context.Context, to Peer, path string, body, result any) error {
	response, err := g.send(ctx, to, path, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, result)
}

package quorum

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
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
			answer(w, all, err)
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

// download writes a file of another member to a new file, durably. fits can refuse its size.
func (g *Group) download(ctx context.Context, from Peer, path string, to *os.File, fits func(size int64) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(stall, cancel)
	defer stalled.Stop()
	response, err := g.send(ctx, from, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	err = fits(response.ContentLength)
	for err == nil {
		stalled.Reset(stall)
		_, err = io.CopyN(to, response.Body, 256<<10)
	}
	if !errors.Is(err, io.EOF) { // a response that is cut gives io.ErrUnexpectedEOF
		return err
	}
	return to.Sync()
}

// sendFile is the other end of download.
func sendFile(w http.ResponseWriter, f *os.File) {
	info, err := f.Stat()
	if err != nil {
		answer(w, nil, err)
		return
	}
	w.Header().Set("Content-Length", fmt.Sprint(info.Size()))
	for err == nil {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(stall))
		_, err = io.CopyN(w, f, 256<<10)
	}
}

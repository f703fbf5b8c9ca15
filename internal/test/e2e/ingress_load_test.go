package e2e_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/test/load"
)

const ingressHost = "web.internal"

// ingressCaller calls testdata/socketapp from the server's host, through the ingress of one node.
type ingressCaller struct{ *http.Transport }

func (s *ingressSite) caller(k int, http2 bool) ingressCaller {
	return ingressCaller{&http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: s.roots},
		ForceAttemptHTTP2: http2,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return s.net.dial(ctx, hostServer, "tcp", addressOf(k)+":443")
		},
	}}
}

// post sends a request that neither the client nor the ingress may repeat.
func (c ingressCaller) post(pause string) (string, error) {
	client := http.Client{Transport: c, Timeout: waitLimit}
	r, err := client.PostForm("https://"+ingressHost, url.Values{"pause": {pause}})
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusOK || (r.ProtoMajor == 2) != c.ForceAttemptHTTP2 {
		return "", fmt.Errorf("%s %s", r.Proto, r.Status)
	}
	return string(body), err
}

func (c ingressCaller) openSocket() (*websocket.Conn, error) {
	dialer := websocket.Dialer{NetDialContext: c.DialContext, TLSClientConfig: c.TLSClientConfig, HandshakeTimeout: waitLimit}
	conn, _, err := dialer.Dial("wss://"+ingressHost+"/socket", nil)
	return conn, err
}

func askSocketapp(conn *websocket.Conn) (string, error) {
	_ = conn.SetReadDeadline(time.Now().Add(waitLimit))
	if err := conn.WriteMessage(websocket.TextMessage, nil); err != nil {
		return "", err
	}
	_, answer, err := conn.ReadMessage()
	return string(answer), err
}

func (c ingressCaller) useSocket() (string, error) {
	conn, err := c.openSocket()
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return askSocketapp(conn)
}

// startLoad sends quick and slow requests by HTTP/1.1 and 2, and opens WebSockets, through some nodes.
func (s *ingressSite) startLoad(nodes ...int) *appLoad {
	ctx, cancel := context.WithCancel(s.t.Context())
	l := &appLoad{t: s.t, cancel: cancel, answers: map[string]int{}}
	repeat := func(c ingressCaller, send func(ingressCaller) (string, error)) {
		l.all.Go(func() {
			defer c.CloseIdleConnections()
			for pace := time.Tick(load.Size(500*time.Millisecond, 20*time.Millisecond)); ctx.Err() == nil; <-pace {
				l.note(send(c))
			}
		})
	}
	for _, k := range nodes {
		repeat(s.caller(k, false), ingressCaller.useSocket)
		for _, pause := range []string{"0s", "1500ms"} {
			for _, http2 := range []bool{false, true} {
				repeat(s.caller(k, http2), func(c ingressCaller) (string, error) { return c.post(pause) })
			}
		}
	}
	s.t.Cleanup(func() { cancel(); l.all.Wait() })
	return l
}

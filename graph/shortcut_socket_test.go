package graph_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
)

// A way sends the requests of numbered callers to an API, and returns all that the caller learns.
type way func(t *testing.T, a *api) func(caller int, body string) string

func overHTTP(t *testing.T, a *api) func(int, string) string {
	return func(_ int, body string) string {
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(body))
		request.Header.Set("Content-Type", "application/json")
		response := httptest.NewRecorder()
		a.ServeHTTP(response, request)
		return fmt.Sprint(response.Code, slices.Sorted(maps.Keys(response.Header())), response.Body)
	}
}

// pipes is a listener for connections in memory.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error { close(p); return nil }
func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipes) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	p <- far
	return near, nil
}

// overSockets gives each caller a socket, and a new one when the server has closed it.
func overSockets(t *testing.T, a *api) func(int, string) string {
	listener, server, sockets := pipes(make(chan net.Conn)), &http.Server{Handler: a}, map[int]*websocket.Conn{}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() {
		for _, ws := range sockets {
			_ = ws.Close()
		}
		_ = server.Close()
	})
	dialer := websocket.Dialer{NetDialContext: listener.dial, Subprotocols: []string{"graphql-transport-ws"}}
	exchange := func(caller int, message string) (heard string) {
		err := sockets[caller].WriteMessage(websocket.TextMessage, []byte(message))
		for err == nil {
			var answer []byte
			_, answer, err = sockets[caller].ReadMessage()
			if heard += string(answer); err == nil && !strings.Contains(string(answer), `"type":"next"`) {
				return heard
			}
		}
		_ = sockets[caller].Close()
		delete(sockets, caller)
		return heard + err.Error()
	}
	sent := 0
	return func(caller int, body string) string {
		if sockets[caller] == nil {
			ws, _, err := dialer.Dial("ws://api/", nil)
			if err != nil {
				t.Fatal(err)
			}
			sockets[caller] = ws
			if ack := exchange(caller, `{"type":"connection_init"}`); sockets[caller] == nil {
				return ack
			}
		}
		ids := []string{`"1"`, `"beat-7"`, `"1"`, `"A_z"`, `"1"`, `"a\"<é"`, `"\u0031"`, `"1"`, `"1"`, `"1"`, `""`}
		sent++
		return exchange(caller, fmt.Sprintf(`{"id":%s,"type":"subscribe","payload":%s}`, ids[sent%len(ids)], body))
	}
}

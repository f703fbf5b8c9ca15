package graph_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
)

// sender sends request bodies to an API over one protocol.
type sender interface {
	// send returns all that the caller learns from its request. Each caller has a number.
	send(t *testing.T, caller int, body string) string
}

type httpSender struct{ api *api }

func newHTTPSender(_ *testing.T, api *api) sender { return httpSender{api} }

func (s httpSender) send(t *testing.T, _ int, body string) string {
	response := s.api.post(t, body)
	return fmt.Sprint(response.Code, slices.Sorted(maps.Keys(response.Header())), response.Body)
}

// socketSender gives each caller a WebSocket, and a new one when the server has closed it.
type socketSender struct {
	listener pipeListener
	sockets  map[int]*websocket.Conn // by caller
	sent     int
}

func newSocketSender(t *testing.T, api *api) sender {
	return &socketSender{listener: serveInMemory(t, api), sockets: map[int]*websocket.Conn{}}
}

func (s *socketSender) send(t *testing.T, caller int, body string) string {
	t.Helper()
	if s.sockets[caller] == nil {
		s.sockets[caller] = s.listener.dialWebSocket(t)
		reply := s.exchange(caller, `{"type":"connection_init"}`)
		if isRefused := s.sockets[caller] == nil; isRefused {
			return reply
		}
	}
	// The operations take turns with plain ids, ids that need escapes, and an invalid one.
	ids := []string{`"1"`, `"beat-7"`, `"1"`, `"A_z"`, `"1"`, `"a\"<é"`, `"\u0031"`, `"1"`, `"1"`, `"1"`, `""`}
	s.sent++
	return s.exchange(caller, fmt.Sprintf(`{"id":%s,"type":"subscribe","payload":%s}`, ids[s.sent%len(ids)], body))
}

// exchange sends a message, and returns the replies up to the first that is not of the type next. If the server closes
// the socket, exchange adds the reason and forgets the socket.
func (s *socketSender) exchange(caller int, message string) (replies string) {
	socket := s.sockets[caller]
	err := socket.WriteMessage(websocket.TextMessage, []byte(message))
	for err == nil {
		var reply []byte
		_, reply, err = socket.ReadMessage()
		replies += string(reply)
		if err == nil && !strings.Contains(string(reply), `"type":"next"`) {
			return replies
		}
	}
	_ = socket.Close()
	delete(s.sockets, caller)
	return replies + err.Error()
}

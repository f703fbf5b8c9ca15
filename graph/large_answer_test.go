package graph_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

// smallServer is the API with connections in memory, which have no buffers. Its feed has one entry of 28 kB.
type smallServer struct {
	*api
	t        *testing.T
	listener pipes
	caller   model.Principal
}

// roomForOne is the memory of a server whose budget holds one answer with 30 copies of the entry, but not two.
const roomForOne = 8 << 20

func newSmallServer(t *testing.T, memory int64) *smallServer {
	s := &smallServer{t: t, listener: make(chan net.Conn), caller: model.Local()}
	s.api = newAPIWith(t, true, transport.Options{Authenticate: authenticateAs(&s.caller), Memory: memory, Ping: time.Hour})
	s.must(t, registerLarge(80, "port"), nil)
	server := &http.Server{Handler: s}
	go func() { _ = server.Serve(s.listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return s
}

func aliasesOf(field string, count int) string {
	var text strings.Builder
	for k := range count {
		fmt.Fprintf(&text, "a%d: %s ", k, field)
	}
	return text.String()
}

func registerLarge(port int, fields string) string {
	annotations := aliasesOf(`"`+strings.Repeat("x", 4000)+`"`, 7)
	return fmt.Sprintf(`mutation { register(input: {cluster: "prod", protocol: "http", service: "api",
		address: "127.0.0.1", port: %d, annotations: {%s end: "END"}}) { registration { %s } } }`, port, annotations, fields)
}

func lookUpCopies(count int) string {
	return `{ registrations { entries { ` + aliasesOf("annotations", count) + `} } }`
}

// pending waits for an answer or the first event, and returns its reader.
type pending func() io.Reader

// text returns the first line with JSON.
func (p pending) text() string {
	lines := bufio.NewReader(p())
	for {
		if line, err := lines.ReadString('\n'); err != nil || strings.Contains(line, "{") {
			return line
		}
	}
}

func (s *smallServer) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// send sends an operation by WebSocket, or by HTTP with a media type, and lets the server do what it can.
func (s *smallServer) send(by, query string) pending {
	defer synctest.Wait()
	if by == bySocket {
		return s.sendOn(s.openSocket(), "1", query)
	}
	conn, _ := s.listener.dial(s.t.Context(), "", "")
	s.t.Cleanup(func() { _ = conn.Close() })
	request, _ := http.NewRequest(http.MethodPost, "http://api/", strings.NewReader(fmt.Sprintf(`{"query":%q}`, query)))
	request.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {by}}
	s.check(request.Write(conn))
	received := bufio.NewReader(conn)
	go func() { _, _ = received.Peek(1) }() // a stream continues only after its header
	return func() io.Reader {
		synctest.Wait()
		response, err := http.ReadResponse(received, request)
		s.check(err)
		return response.Body
	}
}

func (s *smallServer) openSocket() *websocket.Conn {
	dialer := websocket.Dialer{NetDialContext: s.listener.dial, Subprotocols: []string{"graphql-transport-ws"}}
	ws, _, err := dialer.Dial("ws://api/", nil)
	s.check(err)
	s.t.Cleanup(func() { _ = ws.Close() })
	s.check(ws.WriteJSON(map[string]string{"type": "connection_init"}))
	_, _, err = ws.ReadMessage()
	s.check(err)
	synctest.Wait()
	return ws
}

func (s *smallServer) sendOn(ws *websocket.Conn, id, query string) pending {
	s.check(ws.WriteJSON(map[string]any{"id": id, "type": "subscribe", "payload": map[string]string{"query": query}}))
	synctest.Wait()
	return func() io.Reader {
		_, message, err := ws.NextReader()
		s.check(err)
		return message
	}
}

func (s *smallServer) expectBudget(isCharged bool, waiting int64) {
	s.t.Helper()
	synctest.Wait()
	if got := s.Stats(); (got.AnswerBytes > 0) != isCharged || got.WaitingAnswers != waiting {
		s.t.Fatalf("%d bytes are charged and %d answers wait, want a charge: %t, and %d",
			got.AnswerBytes, got.WaitingAnswers, isCharged, waiting)
	}
}

func (s *smallServer) expectTimes(answer pending, part string, want int) {
	s.t.Helper()
	if text := answer.text(); strings.Count(text, part) != want {
		s.t.Fatalf("%.300s has %s %d times, want %d", text, part, strings.Count(text, part), want)
	}
}

// trickle reads for some seconds, fast enough not to stall.
func trickle(answer io.Reader, seconds int) {
	for range seconds {
		_, _ = io.CopyN(io.Discard, answer, 10<<10)
		time.Sleep(time.Second)
	}
}

const byJSON, byEvents, bySocket = "application/json", "text/event-stream", "WebSocket"

func watchCopies() string {
	return `subscription { registrationChanges { type registration { ` + aliasesOf("annotations", 30) + `} } }`
}

// inEachWay runs a test for each transport and kind of operation. send asks for 30 copies of the entry.
func inEachWay(t *testing.T, memory int64, test func(s *smallServer, kind string, send func() pending)) {
	for kind, query := range map[string]string{
		"query":        lookUpCopies(30),
		"mutation":     registerLarge(80, aliasesOf("annotations", 30)),
		"subscription": watchCopies(),
	} {
		for _, by := range []string{byJSON, byEvents, bySocket} {
			if kind == "subscription" && by == byJSON {
				continue
			}
			t.Run(kind+" by "+by, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSmallServer(t, memory)
					test(s, kind, func() pending { return s.send(by, query) })
				})
			})
		}
	}
}

func TestLargeAnswer_WaitsForOtherReaders(t *testing.T) {
	inEachWay(t, roomForOne, func(s *smallServer, kind string, send func() pending) {
		send() // and stall
		second := send()
		s.expectBudget(true, 1)
		s.expectTimes(s.send(byJSON, lookUpCopies(1)), "END", 1)
		for s.Stats().Stalled == 0 {
			time.Sleep(time.Second)
		}
		s.expectTimes(second, "END", 30)
		time.Sleep(time.Minute)
		s.expectBudget(false, 0)

		slow := send()()
		late := send()
		trickle(slow, 31)
		want := "this one was not processed"
		if kind == "mutation" {
			want = "the mutation was executed"
		}
		s.expectTimes(late, want, 1)
		s.expectBudget(true, 0)
		trickle(slow, 30)
		s.expectBudget(false, 0)
	})
}

func TestLargeAnswer_IsRefusedIfTheMemoryCannotHoldIt(t *testing.T) {
	inEachWay(t, 3<<20, func(s *smallServer, _ string, send func() pending) {
		s.expectTimes(send(), `"code":"LIMIT","limit":"answer"`, 1)
		s.expectTimes(s.send(byJSON, lookUpCopies(25)), "END", 25) // it is larger than its share
		s.expectBudget(false, 0)
	})
}

func TestLargeAnswer_DelaysNeitherAgentsNorOrdinaryAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(t, 64<<20)
		for s.Stats().WaitingAnswers == 0 && s.Stats().Operations < 20 {
			s.send(byJSON, lookUpCopies(30))
		}
		ordinary := s.send(byJSON, lookUpCopies(4))
		s.caller = model.Principal{Name: "agent", Role: model.NodeAgent}
		ofAgent := s.send(byJSON, `{ __schema { types { `+aliasesOf("description", 30)+`} } }`)
		s.expectBudget(true, 1)
		s.expectTimes(ordinary, "END", 4)
		if text := ofAgent.text(); len(text) < 512<<10 {
			t.Errorf("the agent got %d bytes, want a large answer: %.300s", len(text), text)
		}
	})
}

func TestLargeAnswer_OfAShortcutIsCharged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(t, 64<<20)
		s.must(t, lookUpCopies(10), nil) // the transport learns the shortcut
		for _, by := range []string{byJSON, bySocket} {
			answer := s.send(by, lookUpCopies(10))
			s.expectBudget(true, 0)
			s.expectTimes(answer, "END", 10)
			s.expectBudget(false, 0)
		}
		for port := range 5 {
			s.must(t, registerLarge(81+port, "port"), nil)
		}
		s.expectTimes(s.send(byJSON, lookUpCopies(10)), "END", 60) // too large for the shortcut
		if taken := s.Stats().Shortcuts; taken != 2 {
			t.Errorf("%d lookups took the shortcut, want 2", taken)
		}
	})
}

func TestLargeAnswer_AWaitingEventBlocksNoSocketAndKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(t, roomForOne)
		first, ws := s.send(byJSON, lookUpCopies(30)), s.openSocket()
		next := s.sendOn(ws, "watch", watchCopies())
		s.expectTimes(s.sendOn(ws, "ask", `{ __typename }`), "Query", 1)
		s.expectTimes(next, "complete", 1)
		s.expectTimes(first, "END", 30)
		s.expectTimes(next, "END", 30)
		s.expectTimes(next, "SYNCED", 1)
	})
}

// The text is short here, but gqlgen needs memory for each object.
func TestLargeAnswer_CountsItsObjects(t *testing.T) {
	const objects = `types { fields { d: isDeprecated } }`
	synctest.Test(t, func(t *testing.T) {
		s := newSmallServer(t, 32<<20)
		want := s.must(t, `{ __schema { `+objects+` } }`, nil)
		for range 3 {
			s.send(byJSON, lookUpCopies(30))
		}
		answer := s.send(byJSON, `{ __schema { `+objects+` } }`)
		s.expectBudget(true, 1)
		time.Sleep(11 * time.Second)
		s.expectTimes(answer, want, 1)
		s.expectTimes(s.send(byJSON, `{ __schema { `+aliasesOf(objects, 5)+` } }`), `"limit":"answer"`, 1)
	})
}

func TestLargeAnswer_KeepsItsErrors(t *testing.T) {
	a := newAPI(t)
	a.must(t, registerLarge(80, "port"), nil)
	a.must(t, register, map[string]any{"id": "a"})
	got := a.ask(t, `{ node(id: "a") { changes(first: -1) { revision } }`+lookUpCopies(10)[1:], nil)
	if len(got.Errors) != 1 || strings.Count(string(got.Data), "END") != 10 {
		t.Errorf("got %v and %.200s, want one error and all data", got.Errors, got.Data)
	}
}

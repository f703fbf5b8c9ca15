package graph_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/graph/transport"
)

// This file has what the tests of large answers share: a server with little memory, large answers, and clients that
// read only when the test says so.

const mebibyte = 1 << 20

// limitedServer is the API with a given amount of memory. Its connections have no buffers, so an answer stays in that
// memory until the client reads it. It needs virtual time.
type limitedServer struct {
	*api
	listener pipeListener
}

// newServerWithLargeEntry starts a server whose discovery feed has one entry of 28 kB.
func newServerWithLargeEntry(t *testing.T, memory int64) *limitedServer {
	t.Helper()
	api := newAPIWith(t, apiOptions{Transport: transport.Options{Memory: memory, Ping: time.Hour}})
	api.mustExecute(t, mutationOfLargeEntry(firstPort, "port"))
	return &limitedServer{api: api, listener: serveInMemory(t, api)}
}

const (
	firstPort  = 80    // of the entry that newServerWithLargeEntry registers
	endOfEntry = "END" // occurs once in the annotations of a large entry
)

// mutationOfLargeEntry returns a mutation that registers an entry with 28 kB of annotations.
func mutationOfLargeEntry(port int, selection string) string {
	annotations := repeatWithAliases(`"`+strings.Repeat("x", 4000)+`"`, 7)
	return fmt.Sprintf(`mutation { register(input: {cluster: "prod", protocol: "http", service: "api",
		address: "127.0.0.1", port: %d, annotations: {%s end: %q}}) { registration { %s } } }`,
		port, annotations, endOfEntry, selection)
}

// queryForCopiesOfEntry returns a query whose answer has the annotations of each entry several times.
func queryForCopiesOfEntry(copies int) string {
	return `{ registrations { entries { ` + repeatWithAliases("annotations", copies) + `} } }`
}

// subscriptionForCopiesOfEntry returns a subscription whose events have the annotations of their entry several times.
func subscriptionForCopiesOfEntry(copies int) string {
	selection := repeatWithAliases("annotations", copies)
	return `subscription { registrationChanges { type registration { ` + selection + `} } }`
}

// repeatWithAliases returns "a0: field a1: field …".
func repeatWithAliases(field string, count int) string {
	var text strings.Builder
	for index := range count {
		fmt.Fprintf(&text, "a%d: %s ", index, field)
	}
	return text.String()
}

// protocol is a way to send an operation. The values for HTTP are those of the header Accept.
type protocol string

const (
	overHTTP        protocol = "application/json"
	overEventStream protocol = "text/event-stream"
	overWebSocket   protocol = "WebSocket"
)

// operationCase is an operation with a large answer, and the protocol by which a client sends it.
type operationCase struct {
	name       string
	protocol   protocol
	query      string
	isMutation bool
}

// operationsForCopiesOfEntry returns a query, a mutation and a subscription over each protocol that can carry them. The
// answer, or the first event, has the annotations of the large entry several times.
func operationsForCopiesOfEntry(copies int) []operationCase {
	query, subscription := queryForCopiesOfEntry(copies), subscriptionForCopiesOfEntry(copies)
	mutation := mutationOfLargeEntry(firstPort, repeatWithAliases("annotations", copies))
	return []operationCase{
		{name: "query over HTTP", protocol: overHTTP, query: query},
		{name: "query over an event stream", protocol: overEventStream, query: query},
		{name: "query over a WebSocket", protocol: overWebSocket, query: query},
		{name: "mutation over HTTP", protocol: overHTTP, query: mutation, isMutation: true},
		{name: "mutation over an event stream", protocol: overEventStream, query: mutation, isMutation: true},
		{name: "mutation over a WebSocket", protocol: overWebSocket, query: mutation, isMutation: true},
		{name: "subscription over an event stream", protocol: overEventStream, query: subscription},
		{name: "subscription over a WebSocket", protocol: overWebSocket, query: subscription},
	}
}

// client has sent an operation, and reads nothing until the test says so.
type client interface {
	// beginAnswer waits for the answer, or for the next message on a WebSocket, and returns its reader.
	beginAnswer(t *testing.T) io.Reader
}

// sendWithoutReading sends an operation on a new connection, and waits until the server can do no more.
func (s *limitedServer) sendWithoutReading(t *testing.T, by protocol, query string) client {
	t.Helper()
	if by == overWebSocket {
		socket := s.openWebSocket(t)
		socket.sendOperation(t, "1", query)
		return socket
	}
	body := strings.NewReader(fmt.Sprintf(`{"query":%q}`, query))
	request, err := http.NewRequest(http.MethodPost, "http://localhost/", body)
	noError(t, err)
	request.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {string(by)}}
	conn := s.listener.dial(t)
	noError(t, request.Write(conn))
	received := bufio.NewReader(conn)
	go func() { _, _ = received.Peek(1) }() // a stream continues only after its header
	synctest.Wait()
	return httpClient{request: request, received: received}
}

// sendAndRead sends an operation on a new connection, and returns its answer or its first event.
func (s *limitedServer) sendAndRead(t *testing.T, by protocol, query string) string {
	t.Helper()
	return readAnswer(t, s.sendWithoutReading(t, by, query))
}

type httpClient struct {
	request  *http.Request
	received *bufio.Reader
}

func (c httpClient) beginAnswer(t *testing.T) io.Reader {
	t.Helper()
	synctest.Wait()
	response, err := http.ReadResponse(c.received, c.request)
	noError(t, err)
	return response.Body
}

type socketClient struct{ socket *websocket.Conn }

// openWebSocket returns a socket whose connection_init the server has acknowledged.
func (s *limitedServer) openWebSocket(t *testing.T) socketClient {
	t.Helper()
	socket := s.listener.dialWebSocket(t)
	noError(t, socket.WriteJSON(map[string]string{"type": "connection_init"}))
	_, _, err := socket.ReadMessage()
	noError(t, err)
	synctest.Wait()
	return socketClient{socket}
}

// sendOperation sends an operation, and waits until the server can do no more.
func (c socketClient) sendOperation(t *testing.T, id, query string) {
	t.Helper()
	payload := map[string]string{"query": query}
	noError(t, c.socket.WriteJSON(map[string]any{"id": id, "type": "subscribe", "payload": payload}))
	synctest.Wait()
}

func (c socketClient) beginAnswer(t *testing.T) io.Reader {
	t.Helper()
	_, message, err := c.socket.NextReader()
	noError(t, err)
	return message
}

// readAnswer reads the answer, the first event of a stream, or the next message on a WebSocket.
func readAnswer(t *testing.T, c client) string {
	t.Helper()
	lines := bufio.NewReader(c.beginAnswer(t))
	for {
		line, err := lines.ReadString('\n')
		if isJSON := strings.Contains(line, "{"); isJSON || err != nil {
			return line
		}
	}
}

// readSlowly reads 10 KiB a second, which is enough that the server does not see a stalled connection.
func readSlowly(answer io.Reader, duration time.Duration) {
	for range duration / time.Second {
		_, _ = io.CopyN(io.Discard, answer, 10<<10)
		time.Sleep(time.Second)
	}
}

// answerMemory is the state of the memory that the server sets aside for answers.
type answerMemory struct {
	InUse          bool
	WaitingAnswers int64
}

func wantAnswerMemory(t *testing.T, server *limitedServer, want answerMemory) {
	t.Helper()
	synctest.Wait()
	stats := server.Stats()
	if got := (answerMemory{InUse: stats.AnswerBytes > 0, WaitingAnswers: stats.WaitingAnswers}); got != want {
		t.Fatalf("the memory for answers is %+v, want %+v", got, want)
	}
}

func wantCopiesOfEntry(t *testing.T, answer string, want int) {
	t.Helper()
	if got := strings.Count(answer, endOfEntry); got != want {
		t.Fatalf("the answer has %d copies of the entry, want %d: %.300s", got, want, answer)
	}
}

func wantContainsOnce(t *testing.T, answer, part string) {
	t.Helper()
	if got := strings.Count(answer, part); got != 1 {
		t.Fatalf("the answer has %.300s %d times, want once: %.300s", part, got, answer)
	}
}

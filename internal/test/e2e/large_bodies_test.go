package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
)

// worstBody is a request of almost 8 MiB that the server just decodes, and then refuses as invalid.
type worstBody struct{ name, text string }

func worstBodies() []worstBody {
	const size = 8<<20 - 1000
	list := func(element string, n int) string { return "[" + strings.Repeat(element+",", n-1) + element + "]" }
	plan := func(apps string) string {
		return `{"query":"query($i: ApplyProjectInput!) { planProject(input: $i) { __typename } }","variables":{"i":` +
			`{"name":"shop","apps":` + apps + `,"source":"` + strings.Repeat("s", size-len(apps)) + `"}}}`
	}
	report := `{"query":"mutation($c: [CheckResultInput!]) { reportInstances(input: {uid: 1, incarnation: 1, sequence: 1, ` +
		`epoch: \"\", appliedRevision: 1, instances: {machine: \"\", epoch: \"\", id: 1, generation: 1, status: RUNNING, ` +
		`services: {id: 1, generation: 1, status: RUNNING, health: HEALTHY, checks: $c}}}) { revision } }","variables":{"c":`
	return []worstBody{
		{"apps", plan(list(`{"app":{"name":"a"}}`, 95_000))},
		{"ports", plan(`{"app":{"name":"a","runtime":{"ports":` + list(`{"port":1}`, 340_000) + `}}}`)},
		{"words", plan(`{"app":{"name":"a","command":` + list("1", size/2-100) + `}}`)},
		{"checks", report + list(`{"name":"a","status":"OK"}`, size/27) + `}}`},
		{"name", plan(`{"app":{"name":"` + strings.Repeat("<", size-100) + `"}}`)},
		{"field", plan(`{"` + strings.Repeat("<", size-100) + `":1}`)},
		{"document", `{"query":"{ planApp(input: {name: \"\"\"` + strings.Repeat(`a\n`, size/3) + `\"\"\"}) { __typename } }"}`},
	}
}

// sendLarge returns the server's answer to a request, or the reason why there is none.
func (s *server) sendLarge(body string, bySocket bool) (string, error) {
	if !bySocket {
		response, err := http.Post(s.url+"/graphql", "application/json", strings.NewReader(body))
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		answer, err := io.ReadAll(response.Body)
		return string(answer), err
	}
	w, err := dialWire(s.t.Context(), strings.TrimPrefix(s.url, "http://"), 0)
	if err != nil {
		return "", err
	}
	defer w.ws.Close()
	if err := w.initialise(); err != nil {
		return "", err
	}
	if err := w.ws.WriteMessage(websocket.TextMessage, []byte(`{"id":"1","type":"subscribe","payload":`+body+`}`)); err != nil {
		return "", err
	}
	_ = w.ws.SetReadDeadline(time.Now().Add(5 * time.Minute))
	_, answer, err := w.ws.ReadMessage()
	return string(answer), err
}

// peakMiB returns the most resident memory that the server has had.
func (s *server) peakMiB() int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.process.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		s.t.Fatal(err)
	}
	return kib >> 10
}

// TestServer_SixteenOfTheWorstBodies sends them at once, half by HTTP and half by WebSocket, while a node beats.
func TestServer_SixteenOfTheWorstBodies(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	bodies := worstBodies()
	if !load.IsFull() {
		bodies = bodies[:1]
	}
	for _, body := range bodies {
		t.Run(body.name, func(t *testing.T) {
			s := newServer(t)
			s.start()
			api := s.client()
			node, err := api.RegisterNode(t.Context(), crashNode(1))
			if err != nil {
				t.Fatal(err)
			}
			answers := make(chan string, 16)
			for k := range cap(answers) {
				go func() { answers <- fmt.Sprintln(s.sendLarge(body.text, k%2 == 0)) }()
			}
			for beats := time.Tick(100 * time.Millisecond); len(answers) < cap(answers); <-beats {
				if _, err := api.Heartbeat(t.Context(), model.HeartbeatInput{UID: node.Node.UID, Incarnation: 1}); err != nil {
					t.Fatal(err)
				}
			}
			decoded := 0
			for range cap(answers) {
				if answer := <-answers; strings.Contains(answer, `"INVALID"`) {
					decoded++
				} else if !strings.Contains(answer, "many large") {
					t.Errorf("got %.300s, want INVALID or a request to retry", answer)
				}
			}
			peak := s.peakMiB()
			t.Logf("%d were decoded in at most %d MiB", decoded, peak)
			if decoded == 0 || peak >= 1024 {
				t.Error("want at least one, in less than 1 GiB")
			}
		})
	}
}

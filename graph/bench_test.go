package graph_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

// benchCluster is the API with one large node, served on loopback.
type benchCluster struct {
	*api
	b    *testing.B
	url  string
	node model.NodeUID
}

func newBenchCluster(b *testing.B) *benchCluster {
	a := newAPIWith(b, true, transport.Options{})
	large := strings.Replace(register, "cpuCount: 8, memoryMb: 16384", "cpuCount: 256, memoryMb: 262144", 1)
	a.must(b, large, map[string]any{"id": "a"})
	server := httptest.NewServer(a)
	b.Cleanup(server.Close)
	return &benchCluster{a, b, "ws" + strings.TrimPrefix(server.URL, "http"), a.registry.Node("a").UID}
}

// subscribe opens a socket with one subscription, and waits for an event that has the text.
func (c *benchCluster) subscribe(query, text string) *websocket.Conn {
	dialer := websocket.Dialer{Subprotocols: []string{"graphql-transport-ws"}}
	ws, _, err := dialer.Dial(c.url, nil)
	if err != nil {
		c.b.Fatal(err)
	}
	c.b.Cleanup(func() { _ = ws.Close() })
	start := fmt.Sprintf(`{"id":"1","type":"subscribe","payload":{"query":%q}}`, query)
	for _, message := range []string{`{"type":"connection_init"}`, start} {
		if err := ws.WriteMessage(websocket.TextMessage, []byte(message)); err != nil {
			c.b.Fatal(err)
		}
	}
	c.await(ws, text)
	return ws
}

func (c *benchCluster) await(ws *websocket.Conn, text string) {
	for {
		_, message, err := ws.ReadMessage()
		if err != nil || bytes.Contains(message, []byte(`"error`)) {
			c.b.Fatalf("got %s and %v, want %s", message, err, text)
		}
		if bytes.Contains(message, []byte(text)) {
			return
		}
	}
}

func (c *benchCluster) launch() string {
	var answer struct {
		LaunchInstance struct{ Instance struct{ ID string } }
	}
	if err := json.Unmarshal([]byte(c.must(c.b, launch, nil)), &answer); err != nil {
		c.b.Fatal(err)
	}
	return answer.LaunchInstance.Instance.ID
}

func (c *benchCluster) registerService(instance string, k int) {
	const mutation = `mutation($id: ID!, $name: String!) {
		registerService(input: {instanceId: $id, name: $name, port: 80}) { revision } }`
	c.must(c.b, mutation, map[string]any{"id": instance, "name": fmt.Sprint("s", k)})
}

// measure repeats a step. cpu-ns/op is the processor time of server and clients together.
func (c *benchCluster) measure(step func(k int)) {
	c.b.ReportAllocs()
	began := processorTime()
	for k := 0; c.b.Loop(); k++ {
		step(k)
	}
	c.b.ReportMetric(float64(processorTime()-began)/float64(c.b.N), "cpu-ns/op")
}

// BenchmarkServicePage reads 100 services with their instance and node.
func BenchmarkServicePage(b *testing.B) {
	c := newBenchCluster(b)
	for k := range 100 {
		c.registerService(c.launch(), k)
	}
	const body = `{"query": "{ services(first: 100) { edges { node { id name status health port ` +
		`instance { id name status addr } node { id status addr } } } } }"}`
	c.measure(func(int) {
		request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
		request.Header.Set("Content-Type", "application/json")
		response := httptest.NewRecorder()
		c.ServeHTTP(response, request)
		if bytes.Count(response.Body.Bytes(), []byte(`"instance":{`)) != 100 {
			b.Fatal(response.Body)
		}
	})
}

// BenchmarkLookUp reads entries of the feed through their shortcut.
func BenchmarkLookUp(b *testing.B) {
	for _, entries := range []int{10, 2000} {
		b.Run(fmt.Sprint("entries=", entries), func(b *testing.B) {
			c := newBenchCluster(b)
			for port := range entries {
				c.must(b, `mutation($port: Int) { register(input: {cluster: "prod", protocol: "http", service: "api",
					address: "127.0.0.1", port: $port}) { revision } }`, map[string]any{"port": 1 + port})
			}
			c.measure(func(int) {
				response := c.postRaw(`{ registrations { entries { service address port } } }`, "{}")
				if bytes.Count(response.Body.Bytes(), []byte(`"port"`)) != entries {
					b.Fatal(response.Body)
				}
			})
		})
	}
}

// BenchmarkDirectoryChange commits a change of the directory, and delivers it to 250 sockets.
func BenchmarkDirectoryChange(b *testing.B) {
	c := newBenchCluster(b)
	query := fmt.Sprintf(`subscription { directory(uid: %q, incarnation: 1, known: "") { data more } }`, c.node)
	var followers []*websocket.Conn
	for range 250 {
		followers = append(followers, c.subscribe(query, `"more":false`))
	}
	c.measure(func(k int) {
		routers := []string{`["a"]`, `[]`}[k%2]
		c.must(b, `mutation { setForwarding(input: {routers: `+routers+`}) { revision } }`, nil)
		for _, ws := range followers {
			c.await(ws, `"more":false`)
		}
	})
}

// BenchmarkFilteredWatchers changes an instance while 500 different subscriptions watch another node.
func BenchmarkFilteredWatchers(b *testing.B) {
	c := newBenchCluster(b)
	id := c.launch()
	c.must(b, strings.Replace(register, "8080", "8081", 1), map[string]any{"id": "b"})
	const query = `subscription W%d { %sChanges(filter: {nodeId: %q}) { type } }`
	for k := range 500 {
		c.subscribe(fmt.Sprintf(query, k, []string{"instance", "service"}[k%2], "b"), "SYNCED")
	}
	concerned := c.subscribe(fmt.Sprintf(query, 0, "instance", "a"), "SYNCED")
	const label = `mutation($id: ID!, $set: Map) { labelInstance(input: {id: $id, set: $set}) { revision } }`
	c.measure(func(k int) {
		c.must(b, label, map[string]any{"id": id, "set": map[string]string{"round": fmt.Sprint(k)}})
		c.await(concerned, "CHANGE")
	})
}

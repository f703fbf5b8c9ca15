package graph_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// BenchmarkServicePage reads 100 services with their instance and node.
func BenchmarkServicePage(b *testing.B) {
	const services = 100
	server := newBenchServer(b)
	for index := range services {
		server.mustMutate(b, fmt.Sprintf(`registerService(input: {instanceId: %q, name: "s%d", port: 80})`,
			server.launchInstance(b), index))
	}
	const body = `{"query": "{ services(first: 100) { edges { node { id name status health port ` +
		`instance { id name status addr } node { id status addr } } } } }"}`

	measureRounds(b, func(int) {
		response := server.post(b, body)
		if bytes.Count(response.Body.Bytes(), []byte(`"instance":{`)) != services {
			b.Fatal(response.Body)
		}
	})
}

// BenchmarkLookUp reads entries of the feed through their shortcut.
func BenchmarkLookUp(b *testing.B) {
	for _, entries := range []int{10, 2000} {
		b.Run(fmt.Sprint("entries=", entries), func(b *testing.B) {
			server := newBenchServer(b)
			for port := 1; port <= entries; port++ {
				server.mustExecuteWith(b, `mutation($port: Int) { register(input: {cluster: "prod", protocol: "http",
					service: "api", address: "127.0.0.1", port: $port}) { revision } }`, map[string]any{"port": port})
			}

			measureRounds(b, func(int) {
				response := server.postQuery(b, `{ registrations { entries { service address port } } }`, "{}")
				if bytes.Count(response.Body.Bytes(), []byte(`"port"`)) != entries {
					b.Fatal(response.Body)
				}
			})
		})
	}
}

// BenchmarkDirectoryChange commits a change of the directory, and delivers it to 250 sockets.
func BenchmarkDirectoryChange(b *testing.B) {
	const lastPart = `"more":false`
	server := newBenchServer(b)
	query := fmt.Sprintf(`subscription { directory(uid: %q, incarnation: 1, known: "") { data more } }`, server.nodeUID)
	var followers []*websocket.Conn
	for range 250 {
		socket := server.subscribe(b, query)
		readUntil(b, socket, lastPart)
		followers = append(followers, socket)
	}

	measureRounds(b, func(round int) {
		routers := []string{`["n1"]`, `[]`}[round%2] // each round changes the setting
		server.mustMutate(b, `setForwarding(input: {routers: `+routers+`})`)
		for _, socket := range followers {
			readUntil(b, socket, lastPart)
		}
	})
}

// BenchmarkFilteredWatchers changes an instance while 500 different subscriptions watch another node.
func BenchmarkFilteredWatchers(b *testing.B) {
	server := newBenchServer(b)
	instanceOnN1 := server.launchInstance(b)
	server.registerNode(b, "n2")
	for index := range 500 {
		stream := []string{"instanceChanges", "serviceChanges"}[index%2]
		// Each has another name, because equal subscriptions would share their work.
		socket := server.subscribe(b,
			fmt.Sprintf(`subscription W%d { %s(filter: {nodeId: "n2"}) { type } }`, index, stream))
		readUntil(b, socket, "SYNCED")
	}
	watcherOfN1 := server.subscribe(b, `subscription { instanceChanges(filter: {nodeId: "n1"}) { type } }`)
	readUntil(b, watcherOfN1, "SYNCED")
	const label = `mutation($id: ID!, $set: Map) { labelInstance(input: {id: $id, set: $set}) { revision } }`

	measureRounds(b, func(round int) {
		labels := map[string]string{"round": fmt.Sprint(round)}
		server.mustExecuteWith(b, label, map[string]any{"id": instanceOnN1, "set": labels})
		readUntil(b, watcherOfN1, "CHANGE")
	})
}

// BenchmarkOtherSelectors lets a service fail or recover, until the watcher of its team knows. Other teams watch their
// own services meanwhile.
func BenchmarkOtherSelectors(b *testing.B) {
	for _, others := range []int{0, 1000} {
		b.Run(fmt.Sprintf("others=%d", others), func(b *testing.B) {
			server := newBenchServer(b)
			server.mustExecute(b, `mutation { registerService(input: {
				name: "db", address: "127.0.0.1", port: 5432, labels: {env: "prod", team: "shop"},
				checks: [{name: "alive", kind: TTL, interval: "30m"}]
			}) { revision } }`)
			for team := range others {
				stream := []string{"healthChanges", "serviceChanges"}[team%2]
				query := fmt.Sprintf(`subscription { %s(filter: {labels: {env: "prod", team: "%d"}}) { type } }`, stream, team)
				readUntil(b, server.subscribe(b, query), "SYNCED")
			}
			ofShop := server.subscribe(b, `subscription { healthChanges(filter: {labels: {team: "shop"}}) { type } }`)
			readUntil(b, ofShop, "SYNCED")
			const report = `mutation($status: CheckStatus!) {
				reportCheck(input: {serviceId: "db", check: "alive", status: $status}) { revision }
			}`

			measureRounds(b, func(round int) {
				server.mustExecuteWith(b, report, map[string]any{"status": []string{"OK", "CRITICAL"}[round%2]})
				readUntil(b, ofShop, "CHANGE")
			})
		})
	}
}

// BenchmarkHeartbeat sends an agent's heartbeat through its shortcut, over a socket on loopback.
func BenchmarkHeartbeat(b *testing.B) {
	for _, machines := range []int{0, 10} {
		b.Run(fmt.Sprintf("machines=%d", machines), func(b *testing.B) {
			server := newBenchServer(b)
			socket := server.openWebSocket(b)
			message := heartbeatMessage(server.nodeUID, machines)
			sendHeartbeat := func(int) {
				noError(b, socket.WriteMessage(websocket.TextMessage, message))
				wantNextMessage(b, socket, `"data":{"heartbeat":{`)
				wantNextMessage(b, socket, `"complete"`)
			}
			sendHeartbeat(0) // only repetitions take the shortcut

			measureRounds(b, sendHeartbeat)

			if taken := server.Stats().Shortcuts; taken < int64(b.N) {
				b.Errorf("%d of %d heartbeats took the shortcut", taken, b.N)
			}
		})
	}
}

// heartbeatMessage returns a heartbeat with the usage of some machines. Without machines it has no usage at all.
func heartbeatMessage(uid model.NodeUID, machines int) []byte {
	input := model.HeartbeatInput{UID: uid, Incarnation: 1, SentAt: new(time.Now())}
	if machines > 0 {
		input.Usage = &model.UsageInput{CPUPercent: 12.5, MemoryMB: 900}
	}
	for index := range machines {
		usage := model.MachineUsageInput{Machine: fmt.Sprint("m-", index), CPUPercent: 1.5, MemoryMB: 64}
		input.Usage.Machines = append(input.Usage.Machines, usage)
	}
	payload := map[string]any{"query": operations.Heartbeat_Operation, "variables": map[string]any{"input": input}}
	message, _ := json.Marshal(map[string]any{"id": "b", "type": "subscribe", "payload": payload})
	return message
}

// benchServer is the API with the large node n1, served on loopback.
type benchServer struct {
	*api
	socketURL string
	nodeUID   model.NodeUID
}

func newBenchServer(b *testing.B) *benchServer {
	api := newAPI(b)
	api.mustExecute(b, `mutation { registerNode(input: {
		id: "n1", hostname: "h", addr: "192.0.2.7", port: 8081, cpuCount: 256, memoryMb: 262144, incarnation: 1,
		images: ["minimal"], labels: {zone: "a"}
	}) { node { uid } } }`)
	server := httptest.NewServer(api)
	b.Cleanup(server.Close)
	return &benchServer{
		api:       api,
		socketURL: "ws" + strings.TrimPrefix(server.URL, "http"),
		nodeUID:   api.registry.View().LiveNode("n1").UID,
	}
}

// launchInstance returns the id of a new instance.
func (s *benchServer) launchInstance(b *testing.B) string {
	data := s.mustExecute(b,
		`mutation { launchInstance(input: {type: NANO, env: {TOKEN: "secret"}}) { instance { id } } }`)
	return jsonValueAt(b, data, "launchInstance.instance.id")
}

// openWebSocket returns a socket whose connection_init the server has acknowledged.
func (s *benchServer) openWebSocket(b *testing.B) *websocket.Conn {
	dialer := websocket.Dialer{Subprotocols: []string{"graphql-transport-ws"}}
	socket, _, err := dialer.Dial(s.socketURL, nil)
	noError(b, err)
	b.Cleanup(func() { _ = socket.Close() })
	noError(b, socket.WriteJSON(map[string]any{"type": "connection_init"}))
	wantNextMessage(b, socket, "connection_ack")
	return socket
}

// subscribe returns a new socket with one subscription.
func (s *benchServer) subscribe(b *testing.B, query string) *websocket.Conn {
	socket := s.openWebSocket(b)
	noError(b,
		socket.WriteJSON(map[string]any{"id": "1", "type": "subscribe", "payload": map[string]any{"query": query}}))
	return socket
}

func wantNextMessage(b *testing.B, socket *websocket.Conn, part string) {
	_, message, err := socket.ReadMessage()
	if err != nil || !bytes.Contains(message, []byte(part)) {
		b.Fatalf("got %s and %v, want %s", message, err, part)
	}
}

// readUntil reads messages until one contains a text. None of them may have an error.
func readUntil(b *testing.B, socket *websocket.Conn, part string) {
	for {
		_, message, err := socket.ReadMessage()
		if err != nil || bytes.Contains(message, []byte(`"error`)) {
			b.Fatalf("got %s and %v, want %s", message, err, part)
		}
		if bytes.Contains(message, []byte(part)) {
			return
		}
	}
}

// measureRounds repeats a step. It reports as cpu-ns/op the processor time of server and clients together.
func measureRounds(b *testing.B, step func(round int)) {
	b.ReportAllocs()
	began := processorTime()
	for round := 0; b.Loop(); round++ {
		step(round)
	}
	b.ReportMetric(float64(processorTime()-began)/float64(b.N), "cpu-ns/op")
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail for this process
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

package e2e_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// benchSettleTime covers the work after the last answer: fetches, reports, the feed and the release of memory.
	benchSettleTime = 2 * time.Second
	// benchIdleTime covers one heartbeat.
	benchIdleTime = 10 * time.Second
)

// BenchmarkRegisterAndReport measures the CPU time of a real server and agent while one caller registers services with
// a TTL check, and reports each twice. It also measures how long that caller waits. TEST_PROGRAM selects another binary.
// Each case runs once: repeat it with -count.
func BenchmarkRegisterAndReport(b *testing.B) {
	const gap = 100 * time.Millisecond
	for _, load := range []registerLoad{
		{name: "burst/instances", services: 200, instances: 10},
		{name: "burst/crowded", services: 2000, instances: 40},
		{name: "burst/external", services: 200},
		{name: "spaced/instances", services: 200, instances: 10, gap: gap},
		// 2,000 spaced calls would take minutes, so this case measures the 200 in the middle.
		{name: "spaced/crowded", services: 200, present: 900, instances: 40, gap: gap},
		{name: "spaced/external", services: 200, gap: gap},
	} {
		b.Run(load.name, func(b *testing.B) { measureRegistrations(b, load) })
	}
}

// registerLoad is a case of the benchmark.
type registerLoad struct {
	name      string
	services  int
	present   int           // further services, which are registered before the measurement
	instances int           // over which the services are spread; 0: the services are external
	gap       time.Duration // follows each call
}

func measureRegistrations(b *testing.B, load registerLoad) {
	r := &registerBench{benchCluster: newBenchCluster(b), b: b, load: load}
	r.caller.Transport = r.net.transport(hostServer)
	defer r.caller.CloseIdleConnections()
	if load.instances > 0 {
		r.startAgent(b)
	}
	for range load.instances {
		r.instances = append(r.instances, r.launch(b, model.Nano))
	}
	defer r.terminateInstances()
	for k := range load.present {
		r.register(load.services + k)
	}
	delay.Sleep(b.Context(), 2*benchSettleTime)
	r.measureIdle("CPU-ms/empty-second")
	r.measureCalls("register", r.register, benchSettleTime)
	r.wantEntries(0)
	r.measureIdle("CPU-ms/waiting-second")
	r.measureCalls("first-report", r.report, benchSettleTime)
	r.wantEntries(load.services)
	r.measureCalls("unchanged-report", r.report, 0)
	b.ReportMetric(0, "ns/op")
}

// registerBench sends the operations of the README. The Go client would select all fields of each service.
type registerBench struct {
	*benchCluster
	b         *testing.B
	load      registerLoad
	caller    http.Client
	instances []model.InstanceID
}

// terminateInstances lets all instances drain at once. The clean-ups of launch would wait for one after the other.
func (r *registerBench) terminateInstances() {
	for _, id := range r.instances {
		_, err := r.api.TerminateInstance(r.b.Context(), id)
		must(r.b, err)
	}
}

func (r *registerBench) measureIdle(unit string) {
	before := r.cpuTime(r.b)
	delay.Sleep(r.b.Context(), benchIdleTime)
	r.b.ReportMetric((r.cpuTime(r.b)-before).Seconds()*1000/benchIdleTime.Seconds(), unit)
}

func (r *registerBench) measureCalls(name string, call func(service int), settleTime time.Duration) {
	before := r.cpuTime(r.b)
	var waits []time.Duration
	for service := range r.load.services {
		began := time.Now()
		call(service)
		waits = append(waits, time.Since(began))
		delay.Sleep(r.b.Context(), r.load.gap)
	}
	delay.Sleep(r.b.Context(), settleTime)
	r.b.ReportMetric((r.cpuTime(r.b)-before).Seconds()*1000/float64(r.load.services), "CPU-ms/"+name)
	slices.Sort(waits)
	r.b.ReportMetric(waits[len(waits)/2].Seconds()*1000, "median-ms/"+name)
}

func (r *registerBench) register(service int) {
	input := map[string]any{
		"name":               fmt.Sprint("api", service),
		"port":               8000 + service,
		"checks":             json.RawMessage(`[{"name": "alive", "kind": "TTL", "interval": "1h"}]`),
		"registerWhenStable": json.RawMessage(`[{"cluster": "bench", "protocol": "http"}]`),
	}
	if len(r.instances) > 0 {
		input["instanceId"] = r.instances[service%len(r.instances)]
	} else {
		input["address"] = "127.0.0.1"
	}
	r.post(`mutation($input: RegisterServiceInput!) { registerService(input: $input) { service { id health } } }`,
		input, nil)
}

func (r *registerBench) report(service int) {
	input := map[string]any{"serviceId": fmt.Sprint("api", service), "check": "alive", "status": model.CheckOK}
	r.post(`mutation($input: ReportCheckInput!) { reportCheck(input: $input) { service { id } } }`, input, nil)
}

func (r *registerBench) wantEntries(want int) {
	var data struct{ Registrations struct{ Entries []struct{} } }
	r.post(`{ registrations(cluster: "bench") { entries { port } } }`, nil, &data)
	if got := len(data.Registrations.Entries); got != want {
		r.b.Fatalf("the feed has %d entries at the end of the measurement, want %d", got, want)
	}
}

// post runs an operation, and decodes its result into data unless that is nil.
func (r *registerBench) post(query string, input, data any) {
	body, err := json.Marshal(map[string]any{"query": query, "variables": map[string]any{"input": input}})
	must(r.b, err)
	request, err := http.NewRequestWithContext(r.b.Context(), "POST", benchURL+"/graphql", bytes.NewReader(body))
	must(r.b, err)
	request.Header.Set("Authorization", "Bearer "+r.key)
	request.Header.Set("Content-Type", "application/json")
	response, err := r.caller.Do(request)
	must(r.b, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(r.b, err)
	answer := struct{ Data, Errors any }{Data: data}
	if err := json.Unmarshal(text, &answer); err != nil || answer.Errors != nil {
		r.b.Fatalf("%s: %s", query, text)
	}
}

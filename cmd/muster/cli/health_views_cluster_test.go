//go:build linux && !client

package cli_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/internal/test/ssetest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// object is a GraphQL input object.
type object = map[string]any

// judgedObject is an object of an answer.
type judgedObject struct {
	ID       string
	Severity model.Severity
	Reason   string
	State    string
}

// scriptedCluster is a real server whose agents are scripted. It has two subscriptions from its beginning.
type scriptedCluster struct {
	t          *testing.T
	url        string
	http       *http.Client
	tasks      sync.WaitGroup
	plain, all *healthSubscription
}

func startScriptedCluster(t *testing.T, options server.Options) *scriptedCluster {
	options.DataDir, options.Listen, options.Keyless = t.TempDir(), "127.0.0.1:0", true
	options.Logger = slog.New(slog.DiscardHandler)
	silence.Ignore(&options.UnhealthyAfter, &options.PruneAfter)
	opened, err := server.Open(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	c := &scriptedCluster{t: t, url: "http://" + opened.Addr().String(), http: &http.Client{Transport: &http.Transport{}}}
	c.tasks.Go(func() { _ = opened.Run(t.Context()) })
	t.Cleanup(func() {
		c.http.CloseIdleConnections()
		c.tasks.Wait()
		if err := opened.Close(); err != nil {
			t.Error(err)
		}
	})
	c.eventually(func() []string {
		return faultIf(c.ask(t.Context(), `{ nodes { totalCount } }`, nil, nil) != nil, "the server is not ready")
	})
	c.plain, c.all = c.subscribe(false), c.subscribe(true)
	return c
}

// eventually repeats a look until it finds no faults. Views may differ for a moment, because events follow their cause.
func (c *scriptedCluster) eventually(look func() (faults []string)) {
	c.t.Helper()
	deadline := time.After(2 * time.Minute)
	for faults := look(); len(faults) > 0; faults = look() {
		select {
		case <-time.After(200 * time.Millisecond):
		case <-deadline:
			c.t.Fatal(strings.Join(faults, "\n"))
		}
	}
}

func faultIf(isFault bool, format string, args ...any) []string {
	if !isFault {
		return nil
	}
	return []string{fmt.Sprintf(format, args...)}
}

// ask sends an operation, and decodes its data into result unless that is nil.
func (c *scriptedCluster) ask(ctx context.Context, query string, variables object, result any) error {
	body, _ := json.Marshal(object{"query": query, "variables": variables})
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/graphql", bytes.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer := struct {
		Data   any
		Errors []struct{ Message string }
	}{Data: result}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || len(answer.Errors) == 0 {
		return err
	}
	return errors.New(answer.Errors[0].Message)
}

func (c *scriptedCluster) mustAsk(query string, variables object, result any) {
	c.t.Helper()
	if err := c.ask(c.t.Context(), query, variables, result); err != nil {
		c.t.Fatalf("%s: %v", query, err)
	}
}

func mutationText(name string) string {
	inputType := strings.ToUpper(name[:1]) + name[1:] + "Input"
	return fmt.Sprintf("mutation ($input: %s!) { %s(input: $input) { __typename } }", inputType, name)
}

func (c *scriptedCluster) mutate(name string, input object) {
	c.t.Helper()
	c.mustAsk(mutationText(name), object{"input": input}, nil)
}

func (c *scriptedCluster) runCommand(args ...string) (code int, out string) {
	code, out, _ = run(map[string]string{"MUSTER_SERVER": c.url, "MUSTER_KEY": someKey}, args...)
	return code, out
}

func (c *scriptedCluster) why(id string) judgedObject {
	var answer struct{ Why judgedObject }
	c.mustAsk(`query ($id: ID!) { why(id: $id) { severity state } }`, object{"id": id}, &answer)
	return answer.Why
}

type feedEntry struct {
	Stale  bool
	Owners []string
}

func (c *scriptedCluster) entries() []feedEntry {
	var answer struct{ Registrations struct{ Entries []feedEntry } }
	c.mustAsk(`{ registrations(cluster: "prod") { entries { stale owners } } }`, nil, &answer)
	return answer.Registrations.Entries
}

func (c *scriptedCluster) awaitSeverity(id string, want model.Severity) {
	c.t.Helper()
	c.eventually(func() []string { return faultIf(c.why(id).Severity != want, "%s is not %s", id, want) })
}

func (c *scriptedCluster) awaitState(id, want string) {
	c.t.Helper()
	c.eventually(func() []string { return faultIf(c.why(id).State != want, "%s is not %s", id, want) })
}

func (c *scriptedCluster) awaitStatus(serviceID, want string) {
	c.t.Helper()
	c.eventually(func() []string {
		var answer struct{ Service struct{ Status string } }
		c.mustAsk(`query ($id: ID!) { service(id: $id) { status } }`, object{"id": serviceID}, &answer)
		return faultIf(answer.Service.Status != want, "%s is not %s", serviceID, want)
	})
}

func (c *scriptedCluster) awaitEntries(want int) {
	c.t.Helper()
	c.eventually(func() []string { return faultIf(len(c.entries()) != want, "the feed lacks %d entries", want) })
}

func (c *scriptedCluster) awaitPublishedOrWithheld(serviceID string) {
	c.t.Helper()
	c.eventually(func() []string {
		var answer struct {
			Service struct {
				Withheld bool
				Entries  []struct{ Key string }
			}
		}
		c.mustAsk(`query ($id: ID!) { service(id: $id) { withheld entries { key } } }`, object{"id": serviceID}, &answer)
		return faultIf(!answer.Service.Withheld && len(answer.Service.Entries) == 0, "%s has no entry", serviceID)
	})
}

// awaitStoredProblem waits until a problem has lasted long enough for the change log.
func (c *scriptedCluster) awaitStoredProblem() {
	c.t.Helper()
	stream := ssetest.Open(c.t, c.http, c.url+"/graphql", `subscription { healthChanges(filter: {kinds: [PROBLEM]}) { status } }`)
	defer stream.Close()
	stream.Await("CRITICAL")
}

func inProdFeed() []object { return []object{{"cluster": "prod", "protocol": "http"}} }

// addNodeWithService starts a node with an instance, and waits until the service web in that instance is in the feed.
func (c *scriptedCluster) addNodeWithService(node string, checks ...object) *scriptedAgent {
	agent, entriesBefore, instance := c.addNode(node), len(c.entries()), "box-"+node
	c.mutate("launchInstance", object{"type": "NANO", "name": instance, "nodeId": node})
	c.awaitSeverity(instance, model.SeverityOK)
	c.mutate("registerService", object{
		"instanceId": instance, "name": "web", "port": 8080, "checks": checks, "registerWhenStable": inProdFeed(),
	})
	c.awaitEntries(entriesBefore + 1)
	return agent
}

// addNodeWithTwoReplicas starts the node a with the app app-1, whose replicas are svc-1 and svc-2.
func (c *scriptedCluster) addNodeWithTwoReplicas() *scriptedAgent {
	agent := c.addNode("a")
	c.mutate("deployApp", object{
		"name": "web", "replicas": 2, "command": []string{"/bin/web"}, "port": 8080, "stableFor": "0s",
		"checks": []object{tcpCheck()}, "registerWhenStable": inProdFeed(),
	})
	c.awaitSeverity("web", model.SeverityOK)
	c.awaitEntries(2)
	return agent
}

func (c *scriptedCluster) registerExternal(port int, check object) {
	c.mutate("registerService", object{
		"name": "web", "address": "127.0.0.1", "port": port, "checks": []object{check}, "registerWhenStable": inProdFeed(),
	})
}

// readOverview returns the rows with which the console begins.
func (c *scriptedCluster) readOverview() []judgedObject {
	stream := ssetest.Open(c.t, c.http, c.url+"/graphql", `subscription { overview { updated { id severity reason } } }`)
	defer stream.Close()
	var first struct {
		Data struct {
			Overview struct{ Updated []judgedObject }
		}
	}
	if err := json.Unmarshal([]byte(stream.Await("updated").Data), &first); err != nil {
		c.t.Fatal(err)
	}
	return first.Data.Overview.Updated
}

// healthSubscription keeps the last event of each object.
type healthSubscription struct {
	stream *ssetest.Stream
	mu     sync.Mutex
	last   map[string]judgement
}

func (c *scriptedCluster) openSubscription(all bool) *healthSubscription {
	query := fmt.Sprintf(`subscription { healthChanges(all: %t) { type kind name objectId severity reason problem { id } } }`, all)
	return &healthSubscription{stream: ssetest.Open(c.t, c.http, c.url+"/graphql", query), last: map[string]judgement{}}
}

// subscribe reads events until the test ends.
func (c *scriptedCluster) subscribe(all bool) *healthSubscription {
	subscription := c.openSubscription(all)
	c.tasks.Go(func() { subscription.readUntil("") })
	c.t.Cleanup(subscription.stream.Close)
	return subscription
}

func (c *scriptedCluster) readPresentState(all bool) *healthSubscription {
	subscription := c.openSubscription(all)
	defer subscription.stream.Close()
	subscription.readUntil("SYNCED")
	return subscription
}

// readUntil returns after an event of a type, or at the end of the stream.
func (s *healthSubscription) readUntil(lastType string) {
	for {
		next, err := s.stream.Next()
		var message struct {
			Data struct {
				HealthChanges struct {
					judgedObject
					Type, Kind, Name, ObjectID string
					Problem                    *struct{}
				}
			}
		}
		if err != nil || json.Unmarshal([]byte(next.Data), &message) != nil {
			return
		}
		event := message.Data.HealthChanges
		if event.Type == lastType {
			return
		}
		if event.Kind == "NODE" {
			event.ObjectID = event.Name
		}
		if event.Problem == nil {
			s.mu.Lock()
			s.last[event.ObjectID] = judgement{event.Severity, event.Reason}
			s.mu.Unlock()
		}
	}
}

func (s *healthSubscription) lastEvents() map[string]judgement {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.last)
}

// scriptedAgent speaks the protocol of docs/api/agents.md. It reports that everything runs as assigned, except for what
// the test has told it to report.
type scriptedAgent struct {
	cluster  *scriptedCluster
	identity object

	mu         sync.Mutex
	isSilent   bool
	overrides  map[string]object            // fields of the report, by the id of an instance or a service
	checks     map[string]model.CheckStatus // by the id of a service
	conditions []object
	outages    []object
	sequence   int
	lastReport object
}

func (c *scriptedCluster) addNode(id string) *scriptedAgent {
	var answer struct {
		RegisterNode struct{ Node struct{ UID string } }
	}
	c.mustAsk(`mutation ($input: RegisterNodeInput!) { registerNode(input: $input) { node { uid } } }`, object{"input": object{
		"id": id, "hostname": id, "addr": "127.0.0.1", "port": int(id[0]), "cpuCount": 8, "memoryMb": 8192, "incarnation": 1,
		"images":   []string{"minimal"},
		"features": []string{model.FeatureOCIImages, model.FeatureSystemContainers, model.IngressFeature(80, 443)},
	}}, &answer)
	agent := &scriptedAgent{
		cluster:    c,
		identity:   object{"uid": answer.RegisterNode.Node.UID, "incarnation": 1},
		overrides:  map[string]object{},
		checks:     map[string]model.CheckStatus{},
		conditions: []object{},
	}
	c.tasks.Go(func() {
		for ctx := c.t.Context(); ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
			if err := agent.synchronize(ctx); err != nil && ctx.Err() == nil {
				c.t.Errorf("the agent of %s: %v", id, err)
				return
			}
		}
	})
	return agent
}

func (a *scriptedAgent) change(edit func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	edit()
}

func (a *scriptedAgent) fallSilent() { a.change(func() { a.isSilent = true }) }
func (a *scriptedAgent) report(id string, fields object) {
	a.change(func() { a.overrides[id] = fields })
}

func (a *scriptedAgent) reportOutage(outage object) {
	a.change(func() { a.outages = []object{outage} })
}

func (a *scriptedAgent) reportCondition(condition object) {
	a.change(func() { a.conditions = []object{condition} })
}

func (a *scriptedAgent) reportCheck(serviceID string, status model.CheckStatus) {
	a.change(func() { a.checks[serviceID] = status })
}

type assignment struct {
	ID, Machine, Desired, Record string
	Generation                   int
	Services                     []assignment
	Checks                       []struct{ Name string }
}

// synchronize sends a heartbeat, and reports what has changed.
func (a *scriptedAgent) synchronize(ctx context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isSilent {
		return nil
	}
	if err := a.send(ctx, "heartbeat", object{"conditions": a.conditions}); err != nil {
		return err
	}
	if a.outages != nil {
		a.sequence++
		ingress := object{"sequence": a.sequence, "applied": 1 << 30, "problem": "", "outages": a.outages}
		if err := a.send(ctx, "reportIngress", ingress); err != nil {
			return err
		}
	}
	var answer struct {
		Assignments struct {
			Epoch           string
			DesiredRevision int64
			Instances       []assignment
		}
	}
	const query = `query ($uid: ID!, $incarnation: Int64!) { assignments(uid: $uid, incarnation: $incarnation) {
		epoch desiredRevision
		instances { id generation machine desired services { id generation desired record checks { name } } } } }`
	if err := a.cluster.ask(ctx, query, a.identity, &answer); err != nil {
		return err
	}
	assigned, instances := answer.Assignments, []object{}
	for _, instance := range assigned.Instances {
		if instance.Desired != "TERMINATED" {
			instances = append(instances, a.instanceReport(instance, assigned.Epoch))
		}
	}
	report := object{"epoch": assigned.Epoch, "appliedRevision": assigned.DesiredRevision, "instances": instances}
	if reflect.DeepEqual(report, a.lastReport) {
		return nil
	}
	a.lastReport = maps.Clone(report)
	a.sequence++
	report["sequence"] = a.sequence
	return a.send(ctx, "reportInstances", report)
}

func (a *scriptedAgent) send(ctx context.Context, mutation string, input object) error {
	maps.Copy(input, a.identity)
	return a.cluster.ask(ctx, mutationText(mutation), object{"input": input}, nil)
}

func (a *scriptedAgent) instanceReport(instance assignment, epoch string) object {
	report := object{
		"id": instance.ID, "generation": instance.Generation, "machine": instance.Machine, "epoch": epoch,
		"status": instance.Desired,
	}
	maps.Copy(report, a.overrides[instance.ID])
	services := []object{}
	for _, service := range instance.Services {
		if report["status"] == "RUNNING" && service.Desired != "TERMINATED" {
			services = append(services, a.serviceReport(service))
		}
	}
	report["services"] = services
	return report
}

func (a *scriptedAgent) serviceReport(service assignment) object {
	report := object{
		"id": service.ID, "generation": service.Generation, "record": service.Record, "status": "RUNNING", "health": "HEALTHY",
	}
	checkStatus := model.CheckOK
	switch a.checks[service.ID] {
	case model.CheckCritical:
		checkStatus, report["health"], report["healthReason"] = model.CheckCritical, "UNHEALTHY", "its check alive is CRITICAL"
	case model.CheckWarning:
		checkStatus, report["health"], report["healthReason"] = model.CheckWarning, "WARNING", "its check alive is WARNING"
	}
	maps.Copy(report, a.overrides[service.ID])
	if service.Desired != "RUNNING" {
		report["status"], report["health"] = "STOPPED", "UNKNOWN"
	}
	checks := []object{}
	for _, check := range service.Checks {
		if report["status"] == "RUNNING" {
			checks = append(checks, object{"name": check.Name, "status": checkStatus})
		}
	}
	report["checks"] = checks
	return report
}

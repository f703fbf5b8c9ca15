package graph_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// cluster is the API with simulated nodes, which run whatever they are assigned. It needs virtual time.
type cluster struct {
	*api
	nodes   []model.NodeUID // those that report
	reports int64           // the number of rounds in which they have reported

	ingressProblem string // what the ingress of each node reports; empty: it works
	exitedService  string // the name of a service whose command has exited with status 0
	failingService string // the name of a service whose checks are CRITICAL
}

// newCluster starts a cluster with the node n1.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{api: newAPI(t)}
	c.addNode(t, "n1")
	return c
}

// deployExampleProjects runs projects on n1. For example, the project shop has:
//
//   - the app shop/web, with one replica, the domain shop.internal, the image shop, the secret shop/token and the
//     volume shop-data
//   - the job shop/clean, which uses the settings of that app
//   - the job shop/report, with the image shop and the volume shop-out
//
// The first project gets the ids app-1, i-1 and svc-1, the second one app-2, i-2 and svc-2.
func (c *cluster) deployExampleProjects(t *testing.T, names ...string) {
	t.Helper()
	for index, name := range names {
		_, _, err := c.registry.Catalog.PutImage(t.Context(),
			model.Image{Name: name, Digest: fmt.Sprintf("sha256:%064d", index)})
		noError(t, err)
		for _, mutation := range []string{
			`setSecret(input: {name: "PROJECT/token", generate: true})`,
			`applyProject(input: {name: "PROJECT", apps: [{app: {
				name: "web", image: "PROJECT", command: ["serve"], port: 80, stableFor: "0s",
				hosts: [{host: "PROJECT.internal"}],
				volumes: [{name: "PROJECT-data", path: "/data"}],
				runtime: {namedSecrets: [{name: "token"}]}
			}}]})`,
			`createJob(input: {job: {name: "clean", project: "PROJECT", app: "web", command: ["clean"]}})`,
			`createJob(input: {job: {name: "report", project: "PROJECT", image: "PROJECT", command: ["report"],
				volumes: [{name: "PROJECT-out", path: "/out"}]}})`,
		} {
			c.mustMutate(t, strings.ReplaceAll(mutation, "PROJECT", name))
		}
	}
	c.runFor(t, 8*time.Second)
}

// addNode registers a large node with every feature, and an ingress.
func (c *cluster) addNode(t *testing.T, id model.NodeID) {
	t.Helper()
	registered, err := c.registry.NodeSync.RegisterNode(t.Context(), model.RegisterNodeInput{
		ID:          id,
		Hostname:    string(id),
		Addr:        fmt.Sprint("192.0.2.", len(c.nodes)+1),
		Port:        8080,
		Role:        model.Compute,
		CPUCount:    64,
		MemoryMB:    64 << 10,
		Incarnation: 1,
		Images:      []string{"minimal"},
		Features: append(model.Features(), model.IngressFeature(80, 443), model.FeatureRestic, model.FeatureBackupRepair, model.FeatureNames,
			model.FeatureFilter, model.FeatureForwarding, model.FeatureProjectData, model.FeatureVolumeFiles,
			model.FeatureVolumeIDs, model.FeatureRootVolumes),
	})
	noError(t, err)
	c.nodes = append(c.nodes, registered.Node.UID)
}

// silenceAllNodes ends the reports of all nodes for good.
func (c *cluster) silenceAllNodes() { c.nodes = nil }

// runFor lets time pass, in which each node reports once a second.
func (c *cluster) runFor(t *testing.T, duration time.Duration) {
	t.Helper()
	for range duration / time.Second {
		c.reports++
		for _, node := range c.nodes {
			c.sendReports(t, node)
		}
		synctest.Sleep(time.Second)
	}
}

// sendReports reports that a node has done all that it is assigned.
func (c *cluster) sendReports(t *testing.T, node model.NodeUID) {
	t.Helper()
	const incarnation = 1
	assigned, err := c.registry.NodeSync.Assignments(t.Context(), node, incarnation)
	noError(t, err)
	report := model.ReportInstancesInput{
		UID:             node,
		Incarnation:     incarnation,
		Sequence:        c.reports,
		Epoch:           assigned.Epoch,
		AppliedRevision: assigned.DesiredRevision,
	}
	if node == c.nodes[0] {
		report.Volumes, report.VolumeDirectories = volumesOfFirstNode(assigned)
	}
	for _, instance := range assigned.Instances {
		if instance.Desired != model.WantRunning {
			continue
		}
		running := model.InstanceReportInput{
			Machine:    instance.Machine,
			Epoch:      assigned.Epoch,
			ID:         instance.ID,
			Generation: instance.Generation,
			Status:     model.Running,
		}
		for _, service := range instance.Services {
			if service.Desired != model.WantRunning {
				continue
			}
			reported := model.ServiceReportInput{
				ID:         service.ID,
				Generation: service.Generation,
				Status:     model.ServiceRunning,
				Health:     model.HealthOK,
				Record:     service.Record,
			}
			if service.DeployURL != "" {
				reported.Reason = "fetched " + service.DeployURL
			}
			status := model.CheckOK
			if service.Name == c.failingService {
				status, reported.Health = model.CheckCritical, model.HealthBad
			}
			for _, check := range service.Checks {
				reported.Checks = append(reported.Checks, model.CheckResult{Name: check.Name, Status: status})
			}
			if service.Name == c.exitedService {
				reported.Status, reported.Health, reported.ExitCode = model.ServiceStopped, model.HealthBad, new(0)
			}
			running.Services = append(running.Services, reported)
		}
		report.Instances = append(report.Instances, running)
	}
	_, _, err = c.registry.NodeSync.ReportInstances(t.Context(), report)
	noError(t, err)

	_, err = c.registry.Hosts.Report(t.Context(), model.ReportIngressInput{
		UID:         node,
		Incarnation: incarnation,
		Sequence:    c.reports,
		Applied:     c.revision(),
		Problem:     c.ingressProblem,
	})
	noError(t, err)
}

// volumesOfFirstNode returns the volumes of the example projects shop and blog, and those of persistent instances.
func volumesOfFirstNode(assigned *model.Assignments) (names []string, directories []model.VolumeDirectory) {
	names = []string{"blog-data", "blog-out", "shop-data", "shop-out"}
	for _, instance := range assigned.Instances {
		if instance.Root != nil {
			names = append(names, instance.Root.Volume)
		}
	}
	for index, name := range names {
		directory := model.VolumeDirectory{Name: name, ID: fmt.Sprintf("vol-%016d", index)}
		for _, volume := range assigned.Volumes {
			if volume.Name == name {
				directory.ID = cmp.Or(volume.ID, directory.ID)
			}
		}
		directories = append(directories, directory)
	}
	return names, directories
}

// revision returns the position of the newest change in the change log.
func (c *cluster) revision() int64 { return c.registry.View().Head().Revision }

// currentCursor returns the cursor from which a subscription delivers all that changes from now on.
func (c *cluster) currentCursor(t *testing.T) string {
	t.Helper()
	return jsonValueAt(t, c.mustExecute(t, `{ serverInfo { cursor } }`), "serverInfo.cursor")
}

// oldestCursor returns the cursor from which a subscription replays the whole change log.
func (c *cluster) oldestCursor(t *testing.T) string {
	t.Helper()
	return jsonValueAt(t, c.mustExecute(t, `{ changes { oldest } }`), "changes.oldest")
}

// subscription collects what the server sends for one subscription.
type subscription struct {
	mu     sync.Mutex
	events []string
	errors []answerError
}

// subscribe starts a subscription to one field, such as `nodeChanges { type }`. It lets the cluster run for a second,
// so that the first events have arrived when it returns.
func (c *cluster) subscribe(t *testing.T, field string) *subscription {
	t.Helper()
	socket, s := serveInMemory(t, c.api).dialWebSocket(t), &subscription{}
	go func() {
		for {
			var message struct {
				Type    string
				Payload json.RawMessage
			}
			if socket.ReadJSON(&message) != nil {
				return
			}
			if err := s.receive(message.Type, message.Payload); err != nil {
				t.Errorf("%v: %s", err, message.Payload)
			}
		}
	}()
	noError(t, socket.WriteJSON(map[string]any{"type": "connection_init"}))
	synctest.Wait()
	payload := map[string]any{"query": "subscription { " + field + " }"}
	noError(t, socket.WriteJSON(map[string]any{"type": "subscribe", "id": "1", "payload": payload}))
	c.runFor(t, time.Second)
	return s
}

func (s *subscription) receive(messageType string, payload json.RawMessage) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var next struct {
		Data   map[string]json.RawMessage // has one field
		Errors []answerError
	}
	var err error
	switch messageType {
	case "next":
		err = json.Unmarshal(payload, &next)
	case "error":
		err = json.Unmarshal(payload, &next.Errors)
	}
	for _, event := range next.Data {
		s.events = append(s.events, string(event))
	}
	s.errors = append(s.errors, next.Errors...)
	return err
}

// eventsSoFar returns each event as JSON without white space. The subscription must have had no error.
func (s *subscription) eventsSoFar(t *testing.T) []string {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.errors) > 0 {
		t.Fatalf("the subscription has the errors %+v", s.errors)
	}
	return slices.Clone(s.events)
}

// eventsAsJSON returns the events so far as one JSON list.
func (s *subscription) eventsAsJSON(t *testing.T) string {
	t.Helper()
	return "[" + strings.Join(s.eventsSoFar(t), ",") + "]"
}

func (s *subscription) errorsSoFar() []answerError {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.errors)
}

// wantEvent requires that a subscription has delivered an event, which is given as JSON without white space.
func wantEvent(t *testing.T, s *subscription, event string) {
	t.Helper()
	if events := s.eventsSoFar(t); !slices.Contains(events, event) {
		t.Errorf("events = %s, want %s among them", events, event)
	}
}

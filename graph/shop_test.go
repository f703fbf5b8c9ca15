package graph_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

// shop is a cluster in virtual time. Its projects shop and blog each have an app, a host, a secret, an image, volumes
// and jobs.
type shop struct {
	*api
	t              *testing.T
	caller         model.Principal
	nodes          []model.NodeUID
	sequence       int64
	ingressProblem string
	succeeded      string // the name of a service that has ended with status 0
}

func inShop(t *testing.T, test func(*testing.T, *shop)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &shop{t: t, caller: model.Local()}
		s.api = newAPIWith(t, true, transport.Options{Authenticate: authenticateAs(&s.caller)})
		s.addNode("n1")
		for n, project := range []string{"shop", "blog"} {
			image := model.Image{Name: project, Digest: fmt.Sprintf("sha256:%064d", n)}
			_, _, err := s.registry.PutImage(t.Context(), image)
			s.check(err)
			for _, mutation := range []string{
				`setSecret(input: {name: "$/token", generate: true})`,
				`applyProject(input: {name: "$", apps: [{app: {name: "web", image: "$", command: ["serve"], port: 80,
					stableFor: "0s", hosts: [{host: "$.internal"}], volumes: [{name: "$-data", path: "/data"}],
					runtime: {namedSecrets: [{name: "token"}]}}}]})`,
				`createJob(input: {job: {name: "clean", project: "$", app: "web", command: ["clean"]}})`,
				`createJob(input: {job: {name: "report", project: "$", image: "$", command: ["report"],
					volumes: [{name: "$-out", path: "/out"}]}})`,
			} {
				s.change(strings.ReplaceAll(mutation, "$", project))
			}
		}
		s.run(8)
		test(t, s)
	})
}

func schema() *ast.Schema { return graph.NewSchema(nil).Schema() }

func (s *shop) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) addNode(id model.NodeID) {
	out, err := s.registry.RegisterNode(s.t.Context(), model.RegisterNodeInput{
		ID: id, Hostname: string(id), Addr: fmt.Sprint("192.0.2.", len(s.nodes)+1), Port: 8080, Role: model.Compute,
		CPUCount: 64, MemoryMB: 1 << 16, Incarnation: 1, Images: []string{"minimal"},
		Features: append(model.Features(), model.IngressFeature(80, 443), model.FeatureRestic, model.FeatureNames,
			model.FeatureFilter, model.FeatureForwarding, model.FeatureProjectData, model.FeatureVolumeFiles,
			model.FeatureVolumeIDs, model.FeatureRootVolumes),
	})
	s.check(err)
	s.nodes = append(s.nodes, out.Node.UID)
}

// run lets time pass while the nodes do what they are told.
func (s *shop) run(seconds int) {
	for range seconds {
		s.sequence++
		for _, uid := range s.nodes {
			s.report(uid)
		}
		time.Sleep(time.Second)
		synctest.Wait()
	}
}

func (s *shop) report(uid model.NodeUID) {
	ctx := s.t.Context()
	wanted, err := s.registry.Assignments(ctx, uid, 1)
	s.check(err)
	in := model.ReportInstancesInput{
		UID: uid, Incarnation: 1, Sequence: s.sequence, Epoch: wanted.Epoch, AppliedRevision: wanted.DesiredRevision,
	}
	if uid == s.nodes[0] {
		in.Volumes = []string{"blog-data", "blog-out", "shop-data", "shop-out"}
		for _, i := range wanted.Instances {
			if i.Root != nil {
				in.Volumes = append(in.Volumes, i.Root.Volume)
			}
		}
		for n, name := range in.Volumes {
			directory := model.VolumeDirectory{Name: name, ID: fmt.Sprintf("vol-%016d", n)}
			for _, assigned := range wanted.Volumes {
				if assigned.Name == name {
					directory.ID = cmp.Or(assigned.ID, directory.ID)
				}
			}
			in.VolumeDirectories = append(in.VolumeDirectories, directory)
		}
	}
	for _, i := range wanted.Instances {
		m := model.InstanceReportInput{
			Machine: i.Machine, Epoch: wanted.Epoch, ID: i.ID, Generation: i.Generation, Status: model.Running,
		}
		for _, o := range i.Services {
			if o.Desired == model.WantRunning {
				var checks []model.CheckResult
				for _, c := range o.Checks {
					checks = append(checks, model.CheckResult{Name: c.Name, Status: model.CheckOK})
				}
				m.Services = append(m.Services, model.ServiceReportInput{
					ID: o.ID, Generation: o.Generation, Status: model.ServiceRunning, Health: model.HealthOK,
					Record: o.Record, Checks: checks,
				})
				if last := &m.Services[len(m.Services)-1]; o.Name == s.succeeded {
					last.Status, last.Health, last.ExitCode = model.ServiceStopped, model.HealthBad, new(0)
				}
			}
		}
		if i.Desired == model.WantRunning {
			in.Instances = append(in.Instances, m)
		}
	}
	_, _, err = s.registry.ReportInstances(ctx, in)
	s.check(err)
	_, err = s.registry.Hosts().Report(ctx, model.ReportIngressInput{
		UID: uid, Incarnation: 1, Sequence: s.sequence, Applied: s.revision(), Problem: s.ingressProblem,
	})
	s.check(err)
}

func (s *shop) revision() int64 { return s.registry.View().Head().Revision }

func (s *shop) change(mutation string) {
	s.t.Helper()
	s.must(s.t, "mutation { "+mutation+" { revision } }", nil)
}

// values returns the values of a JSON text in order, without names, nulls and empty texts.
func values(text string) string {
	var found []string
	decoder := json.NewDecoder(strings.NewReader(text))
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		_, bracket := token.(json.Delim)
		if !bracket && token != nil && token != "" && text[decoder.InputOffset()] != ':' {
			found = append(found, fmt.Sprint(token))
		}
	}
	return strings.Join(found, " ")
}

func (s *shop) read(query string) string {
	s.t.Helper()
	return values(s.must(s.t, query, nil))
}

func (s *shop) want(query, want string) {
	s.t.Helper()
	if got := s.read(query); got != want {
		s.t.Errorf("%s\n got %s\nwant %s", query, got, want)
	}
}

// subscribe returns a function that has the values of the events so far, without those that have none.
func (s *shop) subscribe(field string) func() []string {
	listener, server := pipes(make(chan net.Conn)), &http.Server{Handler: s.api}
	go func() { _ = server.Serve(listener) }()
	dialer := websocket.Dialer{NetDialContext: listener.dial, Subprotocols: []string{"graphql-transport-ws"}}
	ws, _, err := dialer.Dial("ws://localhost/", nil)
	s.check(err)
	s.t.Cleanup(func() {
		_ = ws.Close()
		_ = server.Close()
	})
	var mu sync.Mutex
	var events []string
	go func() {
		var message struct{ Payload json.RawMessage }
		for ws.ReadJSON(&message) == nil {
			if event := values(string(message.Payload)); event != "" {
				mu.Lock()
				events = append(events, event)
				mu.Unlock()
			}
		}
	}()
	s.check(ws.WriteJSON(map[string]any{"type": "connection_init"}))
	synctest.Wait()
	payload := map[string]any{"query": "subscription { " + field + " }"}
	s.check(ws.WriteJSON(map[string]any{"type": "subscribe", "id": "1", "payload": payload}))
	s.run(1)
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(events)
	}
}

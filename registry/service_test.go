package registry_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/watch"
)

// host is a world with one node and a running instance on it.
type host struct {
	*world
	node     *model.Node
	instance *model.Instance
	sequence int64
}

func newHost(t *testing.T, s setup) *host {
	t.Helper()
	w := open(t, s)
	n := w.join(t, "n1", 4, 4096)
	h := &host{world: w, node: n, instance: w.launch(t, launch(model.Nano))}
	h.tell(t, model.Running)
	return h
}

// tell reports the instance with its services, of which those that are left out are not there.
func (h *host) tell(t *testing.T, status model.InstanceStatus, services ...model.ServiceReportInput) {
	t.Helper()
	info := h.ServerInfo()
	i := h.Instance(h.instance.ID)
	h.sequence++
	_, _, err := h.ReportInstances(ctx, model.ReportInstancesInput{
		UID: h.node.UID, Incarnation: h.node.Incarnation, Sequence: h.sequence, Epoch: info.Epoch, AppliedRevision: h.DesiredRevision(h.node),
		Instances: []model.InstanceReportInput{{
			Machine: i.Machine, Epoch: info.Epoch, ID: i.ID, Generation: i.Generation, Status: status, Services: services,
		}},
	})
	if err != nil {
		t.Fatalf("report: %v", err)
	}
}

func (h *host) deploy(t *testing.T, change func(*model.DeployServiceInput)) *model.Service {
	t.Helper()
	in := web(h.instance.ID)
	if change != nil {
		change(&in)
	}
	s, _, err := h.DeployService(ctx, in)
	if err != nil {
		t.Fatalf("deploy: %v", err)
	}
	return s
}

func web(id model.InstanceID) model.DeployServiceInput {
	return model.DeployServiceInput{InstanceID: &id, Name: "web", Command: []string{"httpd"}, Port: 80}
}

// said is a report of a service's present generation.
func said(s *model.Service, status model.ServiceStatus, health model.ServiceHealth) model.ServiceReportInput {
	pid := 4711
	m := model.ServiceReportInput{ID: s.ID, Generation: s.Generation, Status: status, Health: health}
	if status == model.ServiceRunning {
		m.PID = &pid
	}
	return m
}

func wantService(t *testing.T, h *host, id model.ServiceID, status model.ServiceStatus, health model.ServiceHealth) *model.Service {
	t.Helper()
	s := h.Service(id)
	if s == nil || s.Status != status || h.ServiceHealth(s) != health {
		t.Fatalf("service %s is %+v with health %v, want %s and %s", id, s, h.ServiceHealth(s), status, health)
	}
	return s
}

func TestService_Lives(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	s := h.deploy(t, nil)
	wantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
	assigned, err := h.Assignments(ctx, h.node.UID, 1)
	if err != nil || len(assigned.Instances) != 1 || len(assigned.Instances[0].Services) != 1 || assigned.DesiredRevision != s.Revision {
		t.Fatalf("assigned: %+v, %v", assigned, err)
	}
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	s = wantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
	if s.PID == nil || s.StartedAt == nil {
		t.Errorf("it has no pid or start: %+v", s)
	}
	if _, _, err := h.StopService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	s = wantService(t, h, s.ID, model.ServiceStopping, model.HealthUnknown)
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	wantService(t, h, s.ID, model.ServiceStopping, model.HealthUnknown)
	h.tell(t, model.Running, said(s, model.ServiceStopped, model.HealthUnknown))
	wantService(t, h, s.ID, model.ServiceStopped, model.HealthUnknown)
	s, _, err = h.StartService(ctx, s.ID)
	if err != nil || s.Generation != 2 {
		t.Fatalf("started: %+v, %v", s, err)
	}
	h.tell(t, model.Running, model.ServiceReportInput{ID: s.ID, Generation: 1, Status: model.ServiceStopped, Health: model.HealthUnknown})
	wantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown) // a report of the past
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	if _, _, err := h.RemoveService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	wantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
	h.tell(t, model.Running)
	wantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	_, _, err = h.StartService(ctx, s.ID)
	wantCode(t, err, model.NotFound)
	checkLog(t, h.world)
}

func TestService_FollowsItsInstance(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	h := newHost(t, setup{dir: dir})
	s := h.deploy(t, nil)
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	if _, _, err := h.StopInstance(ctx, h.instance.ID); err != nil {
		t.Fatal(err)
	}
	wantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.tell(t, model.Stopped)
	_, _, err := h.DeployService(ctx, model.DeployServiceInput{InstanceID: &h.instance.ID, Name: "other", Command: []string{"x"}})
	wantCode(t, err, model.Conflict)
	if !strings.Contains(err.Error(), "muster instance start") {
		t.Errorf("the message does not say what to do: %v", err)
	}
	if _, _, err := h.StartInstance(ctx, h.instance.ID); err != nil {
		t.Fatal(err)
	}
	h.tell(t, model.Running)
	wantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
	before := h.Service(s.ID)
	h.stop()
	h.world = open(t, setup{dir: dir})
	if after := h.Service(s.ID); after == nil || after.Revision != before.Revision || after.Status != before.Status || after.Env == nil {
		t.Fatalf("after a restart it is %+v, want %+v", after, before)
	}
	if got, want := h.DesiredRevision(h.node), max(h.Instance(h.instance.ID).DesiredRevision, before.DesiredRevision); got != want {
		t.Errorf("the node's desired revision is %d, want %d", got, want)
	}
	h.returns(t, h.node)
	if _, _, err := h.TerminateInstance(ctx, h.instance.ID); err != nil {
		t.Fatal(err)
	}
	wantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.report(t, h.node, 100, nil)
	wantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	checkLog(t, h.world)
}

func TestService_LaunchesAnInstanceAndTakesItAlong(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	size := model.Nano
	in := model.DeployServiceInput{Type: &size, Name: "web", Command: []string{"httpd"}, Port: 80, RequestID: "r1", Publish: &model.Published{Protocol: model.TCP}}
	s, _, err := h.DeployService(ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	again, _, err := h.DeployService(ctx, in)
	if err != nil || again.ID != s.ID {
		t.Fatalf("the same request made %v, %v", again, err)
	}
	i := h.Instance(s.InstanceID)
	if i == nil || i.Name != "web" || s.Status != model.ServicePending || s.Publish.Port != model.DefaultPortFrom || !s.OwnsInstance {
		t.Fatalf("it is in %+v: %+v", i, s)
	}
	if _, _, err := h.RemoveService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	wantStatus(t, h.world, i.ID, model.Terminating)
}

func TestService_IsDrainedBeforeItsInstanceGoes(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	size := model.Nano
	s, _, err := h.DeployService(ctx, model.DeployServiceInput{
		Type: &size, Name: "web", Command: []string{"httpd"}, Port: 80, RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	h.instance = h.Instance(s.InstanceID)
	h.tell(t, model.Running)
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	h.awaitEntry(t, s)
	if _, _, err := h.RemoveService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	h.tell(t, model.Running, said(s, model.ServiceStopping, model.HealthUnknown))
	wantStatus(t, h.world, s.InstanceID, model.Running)
	h.tell(t, model.Running)
	wantStatus(t, h.world, s.InstanceID, model.Terminating)
	if s = h.Service(s.ID); s.Status != model.ServiceRemoved {
		t.Errorf("the service is %s", s.Status)
	}
	checkLog(t, h.world)
}

func TestService_Ports(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	publish := func(port int) func(*model.DeployServiceInput) {
		return func(in *model.DeployServiceInput) {
			in.Name, in.Port, in.Publish = "p"+time.Now().Format("150405.000000000")[7:], 0, nil
			in.Port = 1000 + len(h.ServicesOf(h.instance))
			in.Publish = &model.Published{Port: port, Protocol: model.TCP}
		}
	}
	first, second := h.deploy(t, publish(0)), h.deploy(t, publish(0))
	if first.Publish.Port == second.Publish.Port {
		t.Errorf("both got %d", first.Publish.Port)
	}
	h.deploy(t, publish(8080))
	in := web(h.instance.ID)
	publish(8080)(&in)
	_, _, err := h.DeployService(ctx, in)
	wantCode(t, err, model.Conflict)
	in.Publish.Protocol = model.UDP
	if _, _, err := h.DeployService(ctx, in); err != nil {
		t.Errorf("UDP is another port: %v", err)
	}
	size := model.Nano
	_, _, err = h.DeployService(ctx, model.DeployServiceInput{Type: &size, Name: "elsewhere", Command: []string{"x"}, Port: 80, Publish: &model.Published{Port: 8080, Protocol: model.TCP}})
	wantCode(t, err, model.NoCapacity)
	other := h.join(t, "n2", 4, 4096)
	s, _, err := h.DeployService(ctx, model.DeployServiceInput{Type: &size, Name: "elsewhere", Command: []string{"x"}, Port: 80, Publish: &model.Published{Port: 8080, Protocol: model.TCP}})
	if err != nil || h.Instance(s.InstanceID).NodeUID != other.UID {
		t.Errorf("it went to %v, %v", s, err)
	}
}

func TestService_WaitsWithItsInstance(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	size := model.Nano
	s, _, err := w.DeployService(ctx, model.DeployServiceInput{
		Type: &size, Queue: true, Name: "web", Command: []string{"x"}, Port: 80, Publish: &model.Published{Protocol: model.TCP},
	})
	if err != nil || s.Status != model.ServicePending || s.Publish.Port != 0 {
		t.Fatalf("it is %+v, %v", s, err)
	}
	w.join(t, "n1", 4, 4096)
	if s = w.Service(s.ID); s.Publish.Port != model.DefaultPortFrom || w.Instance(s.InstanceID).Status != model.Provisioning {
		t.Errorf("placed, it is %+v", s)
	}
	checkLog(t, w)
}

func TestService_HealthChangesOnce(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	s := h.deploy(t, func(in *model.DeployServiceInput) {
		in.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}}
	})
	unknown := said(s, model.ServiceRunning, model.HealthUnknown)
	unknown.Checks = []model.CheckResult{{Name: "up", Status: model.CheckUnknown}}
	good := said(s, model.ServiceRunning, model.HealthOK)
	good.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK, Output: "a"}}
	h.tell(t, model.Running, unknown)
	wantService(t, h, s.ID, model.ServiceRunning, model.HealthUnknown)
	h.tell(t, model.Running, good)
	wantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
	since := h.ServerInfo().Cursor
	revision := h.ServerInfo().Revision
	for _, output := range []string{"b", "c", "d"} {
		good.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK, Output: output}}
		h.tell(t, model.Running, good)
	}
	if now := h.ServerInfo().Revision; now != revision {
		t.Errorf("outputs alone made %d changes", now-revision)
	}
	if got := h.CheckResults(h.Service(s.ID)); len(got) != 1 || got[0].Output != "d" || got[0].Since == nil {
		t.Errorf("the results are %+v", got)
	}
	// The process dies, is started again, and its check passes: one change of health each way.
	dead := said(s, model.ServiceRestarting, model.HealthBad)
	dead.Restarts = 1
	h.tell(t, model.Running, dead)
	back := said(s, model.ServiceRunning, model.HealthBad)
	back.Restarts = 1
	h.tell(t, model.Running, back)
	good.Restarts = 1
	h.tell(t, model.Running, good)
	follow, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	events, err := h.WatchHealth(follow, &model.HealthFilter{ServiceID: &s.ID}, watch.Request{Since: &since})
	if err != nil {
		t.Fatal(err)
	}
	var healths []model.ServiceHealth
	for e := range events {
		if e.Type == model.EventSynced {
			break
		}
		healths = append(healths, e.Service.Health)
	}
	if len(healths) != 2 || healths[0] != model.HealthBad || healths[1] != model.HealthOK {
		t.Errorf("the changes of health were %v", healths)
	}
}

func TestService_Refuses(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	h.deploy(t, nil)
	for name, c := range map[string]struct {
		change func(*model.DeployServiceInput)
		code   model.Code
		field  string
	}{
		"a name of 300 characters": {func(in *model.DeployServiceInput) { in.Name = strings.Repeat("x", 300) }, model.Invalid, "name"},
		"the same name":            {func(in *model.DeployServiceInput) { in.Port = 81 }, model.AlreadyExists, ""},
		"the same port":            {func(in *model.DeployServiceInput) { in.Name = "b" }, model.Conflict, "port"},
		"no instance like it":      {func(in *model.DeployServiceInput) { id := model.InstanceID("i-99"); in.InstanceID = &id }, model.NotFound, ""},
		"nothing to run":           {func(in *model.DeployServiceInput) { in.Command = nil }, model.Invalid, "command"},
		"env with a newline":       {func(in *model.DeployServiceInput) { in.Env = model.Map{"A\nB": "x"} }, model.Invalid, "env"},
		"env with a NUL":           {func(in *model.DeployServiceInput) { in.Env = model.Map{"A": "x\x00"} }, model.Invalid, "env.A"},
		"a check every 0.1 s": {func(in *model.DeployServiceInput) {
			in.Checks = []model.Check{{Name: "c", Kind: model.TCPCheck, Interval: time.Second / 10}}
		}, model.Invalid, "checks.interval"},
		"two checks of a name": {func(in *model.DeployServiceInput) {
			in.Checks = []model.Check{{Name: "c", Kind: model.TTLCheck}, {Name: "c", Kind: model.TTLCheck}}
		}, model.Invalid, "checks.name"},
		"a URL with a password": {func(in *model.DeployServiceInput) { in.DeployURL = "https://u:p@example.org/x" }, model.Invalid, "deployUrl"},
		"a URL of ftp":          {func(in *model.DeployServiceInput) { in.DeployURL = "ftp://example.org/x" }, model.Invalid, "deployUrl"},
		"publishing nothing": {func(in *model.DeployServiceInput) {
			in.Port, in.Publish = 0, &model.Published{Protocol: model.TCP}
		}, model.Invalid, "publish"},
		"an entry with a bad cluster": {func(in *model.DeployServiceInput) {
			in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "1x", Protocol: "http"}}
		}, model.Invalid, "registerWhenStable.cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			in := web(h.instance.ID)
			c.change(&in)
			_, _, err := h.DeployService(ctx, in)
			wantCode(t, err, c.code)
			if e, ok := err.(*model.Error); c.field != "" && (!ok || e.Field != c.field) {
				t.Errorf("the field is %+v, want %s", err, c.field)
			}
		})
	}
}

// TestService_IsWhatItsInstanceLeavesIt has an agent report what was, while its instance is stopped and started.
func TestService_IsWhatItsInstanceLeavesIt(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	s := h.deploy(t, nil)
	h.tell(t, model.Running, said(s, model.ServicePending, model.HealthBad))
	wantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	wantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
	if _, _, err := h.StopInstance(ctx, h.instance.ID); err != nil {
		t.Fatal(err)
	}
	before := wantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.tell(t, model.Running, said(s, model.ServiceRunning, model.HealthOK))
	h.tell(t, model.Stopped, said(s, model.ServiceRunning, model.HealthOK))
	h.tell(t, model.Stopped, said(s, model.ServicePending, model.HealthBad))
	if after := wantService(t, h, s.ID, model.ServicePending, model.HealthBad); after.Revision != before.Revision {
		t.Errorf("it has changed: %+v, before %+v", after, before)
	}
	checkLog(t, h.world)
}

// TestService_GoesWithoutItsMachine removes a service of an instance that its node has lost.
func TestService_GoesWithoutItsMachine(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	s := h.deploy(t, nil)
	h.sequence++
	h.report(t, h.node, h.sequence, nil)
	wantStatus(t, h.world, h.instance.ID, model.Failed)
	if _, _, err := h.RemoveService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	wantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
	h.sequence++
	h.report(t, h.node, h.sequence, nil)
	wantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
}

package services_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestService_Lives(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, nil)
	fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
	assigned, err := h.Assignments(fixture.Ctx, h.TheNode.UID, 1)
	if err != nil || len(assigned.Instances) != 1 || len(assigned.Instances[0].Services) != 1 || assigned.DesiredRevision != s.Revision {
		t.Fatalf("assigned: %+v, %v", assigned, err)
	}
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	s = fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
	if s.PID == nil || s.StartedAt == nil {
		t.Errorf("it has no pid or start: %+v", s)
	}
	if _, _, err := h.StopService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	s = fixture.WantService(t, h, s.ID, model.ServiceStopping, model.HealthUnknown)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantService(t, h, s.ID, model.ServiceStopping, model.HealthUnknown)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceStopped, model.HealthUnknown))
	fixture.WantService(t, h, s.ID, model.ServiceStopped, model.HealthUnknown)
	s, _, err = h.StartService(fixture.Ctx, s.ID)
	if err != nil || s.Generation != 2 {
		t.Fatalf("started: %+v, %v", s, err)
	}
	h.ReportStatus(t, model.Running, model.ServiceReportInput{ID: s.ID, Generation: 1, Status: model.ServiceStopped, Health: model.HealthUnknown})
	fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown) // a report of the past
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
	h.ReportStatus(t, model.Running)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	_, _, err = h.StartService(fixture.Ctx, s.ID)
	fixture.WantCode(t, err, model.NotFound)
	fixture.CheckLog(t, h.Server)
}

func TestService_FollowsItsInstance(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	h := fixture.NewHost(t, fixture.Setup{Dir: dir})
	s := h.Deploy(t, nil)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	if _, _, err := h.StopInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
		t.Fatal(err)
	}
	fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.ReportStatus(t, model.Stopped)
	_, _, err := h.DeployService(fixture.Ctx, model.DeployServiceInput{InstanceID: &h.TheInstance.ID, Name: "other", Command: []string{"x"}})
	fixture.WantCode(t, err, model.Conflict)
	if !strings.Contains(err.Error(), "muster instance start") {
		t.Errorf("the message does not say what to do: %v", err)
	}
	if _, _, err := h.StartInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
		t.Fatal(err)
	}
	h.ReportStatus(t, model.Running)
	fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
	before := h.Service(s.ID)
	h.Stop()
	h.Server = fixture.Open(t, fixture.Setup{Dir: dir})
	if after := h.Service(s.ID); after == nil || after.Revision != before.Revision || after.Status != before.Status || after.Env == nil {
		t.Fatalf("after a restart it is %+v, want %+v", after, before)
	}
	if got, want := h.DesiredRevision(h.TheNode), max(h.Instance(h.TheInstance.ID).DesiredRevision, before.DesiredRevision); got != want {
		t.Errorf("the node's desired revision is %d, want %d", got, want)
	}
	h.Returns(t, h.TheNode)
	if _, _, err := h.TerminateInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
		t.Fatal(err)
	}
	fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.Report(t, h.TheNode, 100, nil)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	fixture.CheckLog(t, h.Server)
}

func TestService_LaunchesAnInstanceAndTakesItAlong(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	size := model.Nano
	in := model.DeployServiceInput{Type: &size, Name: "web", Command: []string{"httpd"}, Port: 80, RequestID: "r1", Publish: &model.Published{Protocol: model.TCP}}
	s, _, err := h.DeployService(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	again, _, err := h.DeployService(fixture.Ctx, in)
	if err != nil || again.ID != s.ID {
		t.Fatalf("the same request made %v, %v", again, err)
	}
	i := h.Instance(s.InstanceID)
	if i == nil || i.Name != "web" || s.Status != model.ServicePending || s.Publish.Port != model.DefaultPortFrom || !s.OwnsInstance {
		t.Fatalf("it is in %+v: %+v", i, s)
	}
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	fixture.WantStatus(t, h.Server, i.ID, model.Terminating)
}

func TestService_IsDrainedBeforeItsInstanceGoes(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	size := model.Nano
	s, _, err := h.DeployService(fixture.Ctx, model.DeployServiceInput{
		Type: &size, Name: "web", Command: []string{"httpd"}, Port: 80, RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	h.TheInstance = h.Instance(s.InstanceID)
	h.ReportStatus(t, model.Running)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	awaitEntry(h, t, s)
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceStopping, model.HealthUnknown))
	fixture.WantStatus(t, h.Server, s.InstanceID, model.Running)
	h.ReportStatus(t, model.Running)
	fixture.WantStatus(t, h.Server, s.InstanceID, model.Terminating)
	if s = h.Service(s.ID); s.Status != model.ServiceRemoved {
		t.Errorf("the service is %s", s.Status)
	}
	fixture.CheckLog(t, h.Server)
}

func TestService_Ports(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	publish := func(port int) func(*model.DeployServiceInput) {
		return func(in *model.DeployServiceInput) {
			in.Name, in.Port, in.Publish = "p"+time.Now().Format("150405.000000000")[7:], 0, nil
			in.Port = 1000 + len(h.ServicesOf(h.TheInstance))
			in.Publish = &model.Published{Port: port, Protocol: model.TCP}
		}
	}
	first, second := h.Deploy(t, publish(0)), h.Deploy(t, publish(0))
	if first.Publish.Port == second.Publish.Port {
		t.Errorf("both got %d", first.Publish.Port)
	}
	h.Deploy(t, publish(8080))
	in := fixture.Web(h.TheInstance.ID)
	publish(8080)(&in)
	_, _, err := h.DeployService(fixture.Ctx, in)
	fixture.WantCode(t, err, model.Conflict)
	in.Publish.Protocol = model.UDP
	if _, _, err := h.DeployService(fixture.Ctx, in); err != nil {
		t.Errorf("UDP is another port: %v", err)
	}
	size := model.Nano
	_, _, err = h.DeployService(fixture.Ctx, model.DeployServiceInput{Type: &size, Name: "elsewhere", Command: []string{"x"}, Port: 80, Publish: &model.Published{Port: 8080, Protocol: model.TCP}})
	fixture.WantCode(t, err, model.NoCapacity)
	other := h.Join(t, "n2", 4, 4096)
	s, _, err := h.DeployService(fixture.Ctx, model.DeployServiceInput{Type: &size, Name: "elsewhere", Command: []string{"x"}, Port: 80, Publish: &model.Published{Port: 8080, Protocol: model.TCP}})
	if err != nil || h.Instance(s.InstanceID).NodeUID != other.UID {
		t.Errorf("it went to %v, %v", s, err)
	}
}

func TestService_WaitsWithItsInstance(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	size := model.Nano
	s, _, err := w.DeployService(fixture.Ctx, model.DeployServiceInput{
		Type: &size, Queue: true, Name: "web", Command: []string{"x"}, Port: 80, Publish: &model.Published{Protocol: model.TCP},
	})
	if err != nil || s.Status != model.ServicePending || s.Publish.Port != 0 {
		t.Fatalf("it is %+v, %v", s, err)
	}
	w.Join(t, "n1", 4, 4096)
	if s = w.Service(s.ID); s.Publish.Port != model.DefaultPortFrom || w.Instance(s.InstanceID).Status != model.Provisioning {
		t.Errorf("placed, it is %+v", s)
	}
	fixture.CheckLog(t, w)
}

func TestService_HealthChangesOnce(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, func(in *model.DeployServiceInput) {
		in.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}}
	})
	unknown := fixture.ServiceReport(s, model.ServiceRunning, model.HealthUnknown)
	unknown.Checks = []model.CheckResult{{Name: "up", Status: model.CheckUnknown}}
	good := fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK)
	good.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK, Output: "a"}}
	h.ReportStatus(t, model.Running, unknown)
	fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthUnknown)
	h.ReportStatus(t, model.Running, good)
	fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
	since := h.ServerInfo().Cursor
	revision := h.ServerInfo().Revision
	for _, output := range []string{"b", "c", "d"} {
		good.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK, Output: output}}
		h.ReportStatus(t, model.Running, good)
	}
	if now := h.ServerInfo().Revision; now != revision {
		t.Errorf("outputs alone made %d changes", now-revision)
	}
	if got := h.CheckResults(h.Service(s.ID)); len(got) != 1 || got[0].Output != "d" || got[0].Since == nil {
		t.Errorf("the results are %+v", got)
	}
	// The process dies, is started again, and its check passes: one change of health each way.
	dead := fixture.ServiceReport(s, model.ServiceRestarting, model.HealthBad)
	dead.Restarts = 1
	h.ReportStatus(t, model.Running, dead)
	back := fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad)
	back.Restarts = 1
	h.ReportStatus(t, model.Running, back)
	good.Restarts = 1
	h.ReportStatus(t, model.Running, good)
	follow, cancel := context.WithTimeout(fixture.Ctx, 10*time.Second)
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
	h := fixture.NewHost(t, fixture.Setup{})
	h.Deploy(t, nil)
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
			in := fixture.Web(h.TheInstance.ID)
			c.change(&in)
			_, _, err := h.DeployService(fixture.Ctx, in)
			fixture.WantCode(t, err, c.code)
			if e, ok := err.(*model.Error); c.field != "" && (!ok || e.Field != c.field) {
				t.Errorf("the field is %+v, want %s", err, c.field)
			}
		})
	}
}

// TestService_IsWhatItsInstanceLeavesIt has an agent report what was, while its instance is stopped and started.
func TestService_IsWhatItsInstanceLeavesIt(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, nil)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServicePending, model.HealthBad))
	fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
	if _, _, err := h.StopInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
		t.Fatal(err)
	}
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.ReportStatus(t, model.Stopped, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	before := fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.ReportStatus(t, model.Stopped, fixture.ServiceReport(s, model.ServicePending, model.HealthBad))
	if after := fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad); after.Revision != before.Revision {
		t.Errorf("it has changed: %+v, before %+v", after, before)
	}
	fixture.CheckLog(t, h.Server)
}

// TestService_GoesWithoutItsMachine removes a service of an instance that its node has lost.
func TestService_GoesWithoutItsMachine(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, nil)
	h.Sequence++
	h.Report(t, h.TheNode, h.Sequence, nil)
	fixture.WantStatus(t, h.Server, h.TheInstance.ID, model.Failed)
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	fixture.WantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
	h.Sequence++
	h.Report(t, h.TheNode, h.Sequence, nil)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
}

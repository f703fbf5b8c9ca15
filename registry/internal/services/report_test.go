package services_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// tellAs is tell of another start of the instance than its present one.
func tellAs(h *fixture.Host, t *testing.T, generation int64, status model.InstanceStatus, services ...model.ServiceReportInput) {
	t.Helper()
	info := h.ServerInfo()
	i := h.Instance(h.TheInstance.ID)
	h.Sequence++
	_, _, err := h.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation, Sequence: h.Sequence, Epoch: info.Epoch,
		Instances: []model.InstanceReportInput{{
			Machine: i.Machine, Epoch: info.Epoch, ID: i.ID, Generation: generation, Status: status, Services: services,
		}},
	})
	if err != nil {
		t.Fatalf("report: %v", err)
	}
}

// A report that was under way when the instance was restarted is of the start before: what
// it says of the services must not publish those of this one.
func TestService_AReportOfAnEarlierStartSaysNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := fixture.Registered(t, h, nil)
		well := fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK)
		h.ReportStatus(t, model.Running, well)
		fixture.WantEntries(t, h.Server, "web", 1)
		if _, _, err := h.RestartInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
			t.Fatal(err)
		}
		tellAs(h, t, 1, model.Running, well)
		fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
		h.ReportStatus(t, model.Running)
		fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
		fixture.WantEntries(t, h.Server, "web", 0)
		tellAs(h, t, 3, model.Running, well)
		fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
		h.ReportStatus(t, model.Running, well)
		fixture.WantEntries(t, h.Server, "web", 1)
		fixture.CheckLog(t, h.Server)
	})
}

// An instance that has ended stays so until it is started, whatever is said of it.
func TestService_NothingRunsInAnInstanceThatHasEnded(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, nil)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	h.ReportStatus(t, model.Failed)
	fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	fixture.CheckLog(t, h.Server)
}

func TestService_SomeStatusesAreNotForAgentsToSay(t *testing.T) {
	t.Parallel()
	for _, status := range []model.ServiceStatus{model.ServicePending, model.ServiceLost, model.ServiceRemoving, model.ServiceRemoved} {
		t.Run(string(status), func(t *testing.T) {
			h := fixture.NewHost(t, fixture.Setup{})
			s := h.Deploy(t, nil)
			h.ReportStatus(t, model.Running, fixture.ServiceReport(s, status, model.HealthUnknown))
			fixture.WantService(t, h, s.ID, model.ServiceDeploying, model.HealthUnknown)
			h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
			fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthOK)
		})
	}
}

// A service ends with its instance, at nearly the same time, and the record of both goes
// at the same: that must not be in the way of all else that ends.
func TestService_IsForgottenWithItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{Opts: registry.Options{TerminatedTTL: time.Minute}})
		s := h.Deploy(t, nil)
		early := h.Deploy(t, func(in *model.DeployServiceInput) { in.Name, in.Port = "early", 81 })
		if _, _, err := h.RemoveService(fixture.Ctx, early.ID); err != nil {
			t.Fatal(err)
		}
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		time.Sleep(30 * time.Second)
		if _, _, err := h.TerminateInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
			t.Fatal(err)
		}
		h.Report(t, h.TheNode, h.Sequence+1, nil)
		fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
		time.Sleep(35 * time.Second)
		if h.Service(early.ID) != nil || h.Service(s.ID) == nil {
			t.Errorf("after its minute: %+v, and before: %+v", h.Service(early.ID), h.Service(s.ID))
		}
		time.Sleep(30 * time.Second)
		if h.Service(s.ID) != nil || h.Instance(h.TheInstance.ID) != nil {
			t.Errorf("there still are %+v and %+v", h.Service(s.ID), h.Instance(h.TheInstance.ID))
		}
		fixture.CheckLog(t, h.Server)
	})
}

// Whoever reads the log is told what changed, not only that a node said so.
func TestService_ReportsSayWhatChanged(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, func(in *model.DeployServiceInput) { in.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}} })
	report := func(health model.ServiceHealth, check model.CheckStatus, pid, restarts int, why string) {
		m := fixture.ServiceReport(s, model.ServiceRunning, health)
		m.PID, m.Restarts, m.HealthReason = &pid, restarts, why
		m.Checks = []model.CheckResult{{Name: "up", Status: check}}
		h.ReportStatus(t, model.Running, m)
	}
	report(model.HealthUnknown, model.CheckUnknown, 7, 0, "")
	report(model.HealthOK, model.CheckOK, 7, 0, "")
	report(model.HealthBad, model.CheckCritical, 7, 0, "its check up is CRITICAL")
	report(model.HealthBad, model.CheckWarning, 7, 0, "")
	report(model.HealthBad, model.CheckWarning, 8, 1, "")
	report(model.HealthBad, model.CheckWarning, 9, 1, "")
	page, err := h.Changes(fixture.Ctx, nil, new(string(s.ID)), nil)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range page.Edges {
		got = append(got, e.Node.Reason)
	}
	want := []string{
		"deployed", "its process runs", "all of its checks are OK", "its check up is CRITICAL", "its check up is WARNING",
		"it was started again", "its process was replaced",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the log says (-want +got):\n%s", diff)
	}
}

// prune has the node fall silent until it is out of the registry, and returns a way back.
func prune(h *fixture.Host, t *testing.T) (back func()) {
	t.Helper()
	time.Sleep(10 * time.Minute)
	if h.Node("n1") != nil {
		t.Fatal("the node is still there")
	}
	return func() {
		in := fixture.NodeInput("n1", 4, 4096)
		in.UID, in.Incarnation = &h.TheNode.UID, h.TheNode.Incarnation+1
		i := h.Instance(h.TheInstance.ID)
		in.Epoch = h.ServerInfo().Epoch
		in.Instances = []model.InstanceReportInput{{Machine: i.Machine, Epoch: in.Epoch, ID: i.ID, Generation: i.Generation, Status: model.Running}}
		out, err := h.RegisterNode(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		h.TheNode, h.Sequence = out.Node, 0
		if h.Instance(h.TheInstance.ID).Status == model.Terminated && (len(out.Remove) != 1 || out.Remove[0] != i.Machine) {
			t.Errorf("of a machine that is terminated it is told to remove %v", out.Remove)
		}
	}
}

// A service that is removed while its node is away has a process there: the node is told
// when it returns.
func TestService_IsRemovedWhenItsNodeReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := h.Deploy(t, nil)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
		back := prune(h, t)
		if s, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil || s.Status != model.ServiceRemoving {
			t.Fatalf("%+v, %v", s, err)
		}
		back()
		told, err := h.Assignments(fixture.Ctx, h.TheNode.UID, h.TheNode.Incarnation)
		if err != nil || len(told.Instances) != 1 || len(told.Instances[0].Services) != 1 || told.Instances[0].Services[0].Desired != model.WantTerminated {
			t.Fatalf("it is told %+v, %v", told, err)
		}
		h.ReportStatus(t, model.Running)
		fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
		fixture.CheckLog(t, h.Server)
	})
}

// One whose instance goes with it does not wait for a node that is gone, whichever came first.
func TestService_GoesWithItsInstanceWhenItsNodeIsGone(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]bool{"removed before": true, "removed after": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := fixture.NewHost(t, fixture.Setup{})
				size := model.Nano
				s, _, err := h.DeployService(fixture.Ctx, model.DeployServiceInput{
					Type: &size, NodeID: new("n1"), Name: "web", Command: []string{"httpd"}, Port: 80,
					RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}},
				})
				if err != nil {
					t.Fatal(err)
				}
				h.TheInstance = h.Instance(s.InstanceID)
				h.ReportStatus(t, model.Running)
				h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
				remove := func() {
					if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
						t.Fatal(err)
					}
				}
				if first {
					remove()
					fixture.WantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
				}
				back := prune(h, t)
				if !first {
					remove()
				}
				fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
				fixture.WantStatus(t, h.Server, s.InstanceID, model.Terminated)
				back()
				fixture.WantStatus(t, h.Server, s.InstanceID, model.Terminated)
				fixture.CheckLog(t, h.Server)
			})
		})
	}
}

// An instance that has vanished with the service that it was launched for, while that was
// being removed, has ended for good.
func TestService_VanishesWithItsInstance(t *testing.T) {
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
	fixture.WantStatus(t, h.Server, s.InstanceID, model.Running)
	h.Report(t, h.TheNode, h.Sequence+1, nil)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	h.Report(t, h.TheNode, h.Sequence+2, nil)
	fixture.WantStatus(t, h.Server, s.InstanceID, model.Terminated)
	fixture.CheckLog(t, h.Server)
}

// One report may say that both are gone, and the agent has no other to send.
func TestService_GoesInOneReportWithItsInstance(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	size := model.Nano
	s, _, err := h.DeployService(fixture.Ctx, model.DeployServiceInput{Type: &size, Name: "web", Command: []string{"httpd"}})
	if err != nil {
		t.Fatal(err)
	}
	h.TheInstance = h.Instance(s.InstanceID)
	h.ReportStatus(t, model.Running)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	fixture.WantStatus(t, h.Server, s.InstanceID, model.Terminating)
	h.Report(t, h.TheNode, h.Sequence+1, nil)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	fixture.WantStatus(t, h.Server, s.InstanceID, model.Terminated)
	fixture.CheckLog(t, h.Server)
}

// What a node has of a service may be in any machine of its instance: it is gone when it is in none.
func TestService_IsGoneWhenNoMachineHasIt(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, nil)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	if _, _, err := h.RestartInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
		t.Fatal(err)
	}
	h.ReportStatus(t, model.Failed)
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	i, info := h.Instance(h.TheInstance.ID), h.ServerInfo()
	before := model.InstanceReportInput{Machine: strings.TrimSuffix(i.Machine, "-2") + "-1", Epoch: info.Epoch, ID: i.ID, Generation: 1, Status: model.Failed}
	now := model.InstanceReportInput{Machine: i.Machine, Epoch: info.Epoch, ID: i.ID, Generation: 2, Status: model.Failed}
	report := func(machines ...model.InstanceReportInput) {
		h.Sequence++
		if _, _, err := h.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: h.TheNode.UID, Incarnation: 1, Sequence: h.Sequence, Epoch: info.Epoch, AppliedRevision: h.DesiredRevision(h.TheNode), Instances: machines,
		}); err != nil {
			t.Fatal(err)
		}
	}
	now.Services = []model.ServiceReportInput{fixture.ServiceReport(s, model.ServiceRemoving, model.HealthUnknown)}
	report(before, now)
	fixture.WantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
	report(before)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	fixture.CheckLog(t, h.Server)
}

package services_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// drains is what the node is told of how much longer things go on: the instance, and its services.
func drains(h *fixture.Host, t *testing.T) (instance time.Duration, services []time.Duration) {
	t.Helper()
	a, err := h.Assignments(fixture.Ctx, h.TheNode.UID, 1)
	if err != nil || len(a.Instances) != 1 {
		t.Fatalf("assigned %+v, %v", a, err)
	}
	for _, s := range a.Instances[0].Services {
		services = append(services, s.Drain)
	}
	return a.Instances[0].Drain, services
}

// deployTwo deploys two services into the instance that are in the feed, and one that nobody looks up.
func deployTwo(h *fixture.Host, t *testing.T) (quick, slow *model.Service) {
	t.Helper()
	named := func(name string, port int, drain time.Duration) func(*model.DeployServiceInput) {
		return func(in *model.DeployServiceInput) { in.Name, in.Port, in.DrainFor = name, port, &drain }
	}
	quick, slow = fixture.Registered(t, h, named("quick", 80, 2*time.Second)), fixture.Registered(t, h, named("slow", 81, 7*time.Second))
	alone := h.Deploy(t, named("alone", 82, time.Minute))
	h.ReportStatus(t, model.Running, fixture.ServiceReport(quick, model.ServiceRunning, model.HealthOK), fixture.ServiceReport(slow, model.ServiceRunning, model.HealthOK),
		fixture.ServiceReport(alone, model.ServiceRunning, model.HealthOK))
	fixture.WantEntries(t, h.Server, "quick", 1)
	fixture.WantEntries(t, h.Server, "slow", 1)
	return quick, slow
}

// awaitEntry waits until a service is published.
func awaitEntry(h *fixture.Host, t *testing.T, s *model.Service) {
	t.Helper()
	fixture.Eventually(t, "the entry of "+s.Name, func() bool { return len(fixture.Entries(t, h.Server, s.Name)) > 0 })
}

// orders are those that end what runs of an instance.
func orders() map[string]func(h *fixture.Host) error {
	now := time.Duration(0)
	return map[string]func(h *fixture.Host) error{
		"stop":    func(h *fixture.Host) error { _, _, err := h.StopInstance(fixture.Ctx, h.TheInstance.ID); return err },
		"restart": func(h *fixture.Host) error { _, _, err := h.RestartInstance(fixture.Ctx, h.TheInstance.ID); return err },
		"terminate": func(h *fixture.Host) error {
			_, _, err := h.TerminateInstance(fixture.Ctx, h.TheInstance.ID)
			return err
		},
		"drain of the node": func(h *fixture.Host) error {
			_, _, err := h.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: &now})
			time.Sleep(time.Second) // of the sweep
			return err
		},
	}
}

func TestInstance_DrainsAsLongAsTheLastOfItsServices(t *testing.T) {
	t.Parallel()
	reasons := map[string]string{
		"stop": "its instance is STOPPING", "restart": "its instance is PROVISIONING",
		"terminate": "its instance is TERMINATING", "drain of the node": "its instance is STOPPING",
	}
	for name, order := range orders() {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				h := fixture.NewHost(t, fixture.Setup{Dir: dir})
				quick, _ := deployTwo(h, t)
				if err := order(h); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				began := time.Now()
				i := h.Instance(h.TheInstance.ID)
				if i.DrainUntil == nil || i.DrainUntil.Sub(began) != 7*time.Second {
					t.Fatalf("ordered at %s, it drains until %v", began, i.DrainUntil)
				}
				fixture.WantEntries(t, h.Server, "quick", 0) // 2 s later
				fixture.WantEntries(t, h.Server, "slow", 0)
				_, changes := fixture.Replay(t, h.Server, h.View().Meta().Head.Revision)
				last := changes[slices.IndexFunc(changes, func(c *model.Change) bool { return c.Kind == model.KindRegistration && c.Deleted })]
				if last.Reason != string(quick.ID)+": "+reasons[name] || last.At.Sub(began) > time.Second/2 {
					t.Errorf("%s after the order an entry was withdrawn because %q", last.At.Sub(began), last.Reason)
				}
				if left, services := drains(h, t); left != 3*time.Second || slices.Max(services) != 0 {
					t.Errorf("after 4 s it is told to drain for %s more, and its services for %v", left, services)
				}
				if _, _, err := h.TerminateInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
					t.Fatal(err)
				}
				h.Stop()
				h.Server = fixture.Open(t, fixture.Setup{Dir: dir})
				h.Returns(t, h.TheNode)
				if left, _ := drains(h, t); left != 3*time.Second {
					t.Errorf("terminated, after a restart of the server it is told to drain for %s more", left)
				}
				time.Sleep(3 * time.Second)
				if left, _ := drains(h, t); left != 0 {
					t.Errorf("drained, it is told to drain for %s more", left)
				}
				fixture.CheckLog(t, h.Server)
			})
		})
	}
}

func TestInstance_EndsAtOnceWhatNobodyLooksUp(t *testing.T) {
	t.Parallel()
	for name, order := range orders() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := fixture.NewHost(t, fixture.Setup{})
				alone := h.Deploy(t, nil)
				down := fixture.Registered(t, h, func(in *model.DeployServiceInput) { in.Name, in.Port = "down", 81 })
				never := time.Duration(0)
				hasty := fixture.Registered(t, h, func(in *model.DeployServiceInput) { in.Name, in.Port, in.DrainFor = "hasty", 82, &never })
				h.ReportStatus(t, model.Running, fixture.ServiceReport(alone, model.ServiceRunning, model.HealthOK), fixture.ServiceReport(down, model.ServiceFailed, model.HealthBad),
					fixture.ServiceReport(hasty, model.ServiceRunning, model.HealthOK))
				if err := order(h); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				i := h.Instance(h.TheInstance.ID)
				if left, _ := drains(h, t); left != 0 || i.DrainUntil != nil || i.Status == model.Running {
					t.Errorf("it is %s, drains until %v, and its node is told to drain it for %s", i.Status, i.DrainUntil, left)
				}
			})
		})
	}
}

func TestService_IsDrainedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		quick, slow := deployTwo(h, t)
		left := func(want ...time.Duration) {
			t.Helper()
			synctest.Wait()
			_, services := drains(h, t)
			if !slices.Equal(services, want) {
				t.Errorf("they are told to drain for %v more, want %v", services, want)
			}
		}
		do := func(_ *model.Service, _ int64, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		do(h.StopService(fixture.Ctx, slow.ID))
		left(0, 7*time.Second, 0)
		time.Sleep(time.Second)
		do(h.RestartService(fixture.Ctx, slow.ID))
		left(0, 6*time.Second, 0)
		if _, _, err := h.StopInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
			t.Fatal(err)
		}
		if i, _ := drains(h, t); i != 6*time.Second {
			t.Errorf("with a service that drains already its instance drains for %s", i)
		}
		do(h.RemoveService(fixture.Ctx, slow.ID))
		do(h.RemoveService(fixture.Ctx, quick.ID)) // which goes on with its instance
		left(2*time.Second, 6*time.Second, 0)
	})
}

// TestInstance_TellsItsFormerStartFromItsPresentOne has both machines of an instance in a report, while one drains.
func TestInstance_TellsItsFormerStartFromItsPresentOne(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	s := fixture.Registered(t, h, nil)
	h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	awaitEntry(h, t, s)
	former := h.Instance(h.TheInstance.ID)
	if _, _, err := h.RestartInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
		t.Fatal(err)
	}
	present := h.Instance(h.TheInstance.ID)
	both := func(services ...model.ServiceReportInput) {
		t.Helper()
		info := h.ServerInfo()
		h.Sequence++
		_, _, err := h.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation, Sequence: h.Sequence, Epoch: info.Epoch, AppliedRevision: h.DesiredRevision(h.TheNode),
			Instances: []model.InstanceReportInput{
				{Machine: former.Machine, Epoch: info.Epoch, ID: former.ID, Generation: former.Generation, Status: model.Running, Services: services},
				{Machine: present.Machine, Epoch: info.Epoch, ID: present.ID, Generation: present.Generation, Status: model.Provisioning, Reason: "draining"},
			},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	both(fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantService(t, h, s.ID, model.ServicePending, model.HealthBad)
	if i := fixture.WantStatus(t, h.Server, present.ID, model.Provisioning); i.DrainUntil == nil || i.StatusReason != "draining" {
		t.Errorf("while it drains it is %+v", i)
	}
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	both(fixture.ServiceReport(s, model.ServiceRemoving, model.HealthUnknown))
	fixture.WantService(t, h, s.ID, model.ServiceRemoving, model.HealthUnknown)
	both()
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
	h.ReportStatus(t, model.Running)
	if i := fixture.WantStatus(t, h.Server, present.ID, model.Running); i.DrainUntil != nil {
		t.Errorf("started anew, it drains until %v", i.DrainUntil)
	}
}

// TestService_DrainsOnlyIfItWasPublished ends a service that runs without entries, after a restart of the server.
func TestService_DrainsOnlyIfItWasPublished(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]func(*fixture.Host) error{
		"stop":                 func(h *fixture.Host) error { _, _, err := h.StopService(fixture.Ctx, "svc-1"); return err },
		"restart":              func(h *fixture.Host) error { _, _, err := h.RestartService(fixture.Ctx, "svc-1"); return err },
		"remove":               func(h *fixture.Host) error { _, _, err := h.RemoveService(fixture.Ctx, "svc-1"); return err },
		"stop of its instance": orders()["stop"],
	} {
		for past, want := range map[string]time.Duration{"never": 0, "once": model.DefaultDrainFor} {
			t.Run(name+", published "+past, func(t *testing.T) {
				dir := t.TempDir()
				synctest.Test(t, func(t *testing.T) {
					h := fixture.NewHost(t, fixture.Setup{Dir: dir})
					s := fixture.Registered(t, h, nil)
					if want > 0 {
						h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
						fixture.WantEntries(t, h.Server, "web", 1)
					}
					h.ReportStatus(t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad))
					fixture.WantEntries(t, h.Server, "web", 0)
					h.Stop()
					h.Server = fixture.Open(t, fixture.Setup{Dir: dir})
					h.Returns(t, h.TheNode)
					if err := order(h); err != nil {
						t.Fatal(err)
					}
					if instance, services := drains(h, t); max(instance, services[0]) != want {
						t.Errorf("it drains for %s and its instance for %s, want %s", services[0], instance, want)
					}
				})
			})
		}
	}
}

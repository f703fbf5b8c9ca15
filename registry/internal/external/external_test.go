package external_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/backup/drill"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/external"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestExternal_AllViewsFollowItsChecks(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		all := healthtest.NewBoard(t, s.Server, model.HealthFilter{})
		s.AddServices(healthtest.Database(1), healthtest.Database(2))
		named := healthtest.NewBoard(t, s.Server, model.HealthFilter{ServiceID: new(model.ServiceID("db"))})
		second := healthtest.NewBoard(t, s.Server, model.HealthFilter{ServiceID: new(model.ServiceID("db@" + healthtest.HostAt(2)))})
		s.WantFeed(time.Second, healthtest.Fresh(1, 2))
		all.WantAgreement()

		s.Outside.Set(outside.Refuses, healthtest.HostAt(1))
		s.WantFeed(10*time.Second, healthtest.Fresh(2))
		named.WantLines("svc-1 CRITICAL", "svc-2 OK")
		second.WantLines("svc-2 OK")
		s.WantCauses("SERVICE_UNHEALTHY")
		all.WantAgreement()

		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "svc-1"})
		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "svc-2", Duration: new(time.Minute)})
		s.WantEmptyFeed(time.Second)
		s.WantCauses()
		all.WantAgreement()
		s.WantEmptyFeed(50 * time.Second)
		named.WantLines("svc-1 IDLE", "svc-2 IDLE")
		fixture.Equal(t, "its health", model.HealthBad, s.Service("svc-1").Health)
		s.WantFeed(11*time.Second, healthtest.Fresh(2))
		all.WantAgreement()

		s.Join(t, "bystander", 1, 1024)
		fixture.WantCode(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "db")), model.Conflict)
		fixture.WantCode(t, fixture.ErrOf3(s.StartService(fixture.Ctx, "svc-2")), model.Conflict)
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, model.ServiceID("db@"+healthtest.HostAt(2)+":5432"))))
		s.WantEmptyFeed(time.Second)
		s.AddServices(healthtest.Database(2))
		s.WantFeed(time.Second, healthtest.Fresh(2))
		second.WantLines("svc-3 OK")
	})
}

func TestExternal_WritesNothingWhileNothingChanges(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.Outside.Set(outside.Refuses, healthtest.HostAt(2))
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Lease(3))
		renew := func() {
			for range 3 {
				s.RenewAs(fixture.Ctx, "svc-3", "")
				s.WantFeed(20*time.Second, healthtest.Fresh(1, 3))
			}
		}
		renew()
		commits, dials, head := s.Stats().Commits, s.Outside.Dials.Load(), s.View().Head()
		renew()
		fixture.Equal(t, "commits", commits, s.Stats().Commits)
		if runs := s.Outside.Dials.Load() - dials; runs < 11 || runs > 13 {
			t.Errorf("two checks ran %d times in a minute, want 12", runs)
		}
		s.RestartAfter(time.Hour)
		s.WantFeed(29*time.Second, healthtest.Fresh(1, 3))
		fixture.Equal(t, "the head after a restart", head, s.View().Head())
		s.WantFeed(2*time.Second, healthtest.Fresh(1))
	})
}

func TestExternal_Updates(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		again := healthtest.Database(1)
		s.RegisterAs(fixture.Ctx, again, model.AlreadyExists)
		again.IfMissing = true
		fixture.Equal(t, "ifMissing", "svc-1", s.RegisterAs(fixture.Ctx, again, "").ID)
		s.WantFeed(time.Second, healthtest.Fresh(1))

		slow := append(again.Checks, model.Check{Name: "slow", Kind: model.TCPCheck, PassAfter: 2})
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: slow}, "")
		s.WantFeed(time.Second, healthtest.Fresh(1))
		s.WantFeed(11*time.Second, healthtest.Fresh(1))
		head := s.View().Head()
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: slow, ResetEntries: true}, "")
		fixture.Equal(t, "the head after a repetition", head, s.View().Head())

		s.Outside.Set(outside.Silent, healthtest.HostAt(2))
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Address: new(healthtest.HostAt(2))}, "")
		s.WantEmptyFeed(time.Second)
		s.WantCauses()
		s.Outside.Set(outside.Accepts, healthtest.HostAt(2))
		s.WantFeed(30*time.Second, healthtest.Fresh(2))
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", RegisterWhenStable: []model.RegistrationSpec{}}, "")
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Port: new(1), Checks: []model.Check{}}, "")
		s.WantEmptyFeed(time.Second)
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", ResetEntries: true}, "")
		s.WantFeed(time.Second, healthtest.Fresh(2))
	})
}

func TestExternal_AServerThatIsCutOff(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3), healthtest.Database(4), healthtest.Database(5), healthtest.Lease(6))
		s.WantFeed(time.Second, healthtest.Fresh(1, 2, 3, 4, 5))
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2))
		s.Outside.Set(outside.Refuses, healthtest.HostAt(5))
		s.WantFeed(16*time.Second, healthtest.Fresh(3, 4))
		s.Outside.Set(outside.Silent, healthtest.HostAt(3))
		s.WantFeed(16*time.Second, healthtest.Fresh(4))
		s.WantCauses("SERVER_CUT_OFF", "SERVICE_UNHEALTHY", "SERVICE_UNHEALTHY")
		fixture.Equal(t, "the named services", "these services may be down: db@"+healthtest.HostAt(1)+", db@"+healthtest.HostAt(2)+", db@"+healthtest.HostAt(3),
			external.Symptoms(s.View())[0].Because[1])
		s.RestartAfter(time.Second)
		s.WantFeed(time.Second, healthtest.Fresh(4))
		s.WantFeed(4*time.Minute, healthtest.Fresh(4))
		fixture.Equal(t, "the lease", model.ServiceRunning, s.Service("svc-6").Status)
		s.WantFeed(time.Minute, healthtest.Fresh(4))
	})
}

func TestExternal_ADrillChecksNothing(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		fixture.Commit(t, s.Registry, func(_ state.View, w *state.Writes) error {
			return state.Kind[drill.Mark](model.KindSetting).Put(w, drill.Key, &drill.Mark{}, nil, "")
		})
		s.AddServices(healthtest.Database(1))
		s.WantEmptyFeed(20 * time.Second)
		fixture.Equal(t, "dials", 0, s.Outside.Dials.Load())
	})
}

func TestExternal_Limit(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host := range 21 {
			in := healthtest.Database(host)
			in.Checks = nil
			for k := range 10 {
				in.Checks = append(in.Checks, model.Check{Name: fmt.Sprint("c", k), Kind: model.TCPCheck, Interval: time.Second})
			}
			s.RegisterAs(fixture.Ctx, in, fixture.When(host == 20, model.Limit))
		}
	})
}

func TestExternal_BesideAppsAndNodes(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		early, late, listed := healthtest.Database(1), healthtest.Database(2), healthtest.Database(3)
		early.Name, late.Name = "web", "web"
		s := p.ReachOutside(&outside.Hosts{}, early)
		fixture.WantEntries(t, p.Server, "web", 1)
		p.Runs(fixture.WebApp(1))
		node := p.View().NodeByUID(p.Instance(p.First().InstanceID).NodeUID)
		listed.NodeID = string(node.ID)
		s.AddServices(late, listed)
		p.RunFor(10 * time.Second)
		fixture.Equal(t, "owners", []string{string(p.First().ID)}, fixture.WantEntries(t, p.Server, "web", 1)[0].Owners)
		p.Has(p.Explain("web"), "app web")
		p.Has(p.Explain("web@"+healthtest.HostAt(1)), "WARNING", "an app publishes main/web")
		p.Has(p.Explain("web@"+healthtest.HostAt(2)), "OK service")

		_, err := p.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: p.First().ID})
		fixture.WantText(t, err, "node drain")
		result := healthtest.Maintain(t, p.Server, model.SetMaintenanceInput{NodeID: listed.NodeID})
		fixture.Equal(t, "set and skipped", "db web-1", result.Services[0].Name+" "+result.Skipped[0].Name)
		healthtest.Maintain(t, p.Server, model.SetMaintenanceInput{ServiceID: "db"})
		healthtest.Maintain(t, p.Server, model.SetMaintenanceInput{NodeID: listed.NodeID, End: true})
		s.WantEmptyFeed(time.Second)
		healthtest.Maintain(t, p.Server, model.SetMaintenanceInput{ServiceID: "db", End: true})

		p.Silent[node.UID] = true
		p.RunFor(6 * time.Minute)
		s.WantFeed(0, healthtest.Fresh(3))
		p.Has(p.Explain("db"), "OK service")
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Port: new(1)}, "")
	})
}

func TestLease_EndsItsAlertAsRemoved(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		in := healthtest.Lease(1)
		in.RemoveAfter, in.Port = 3*time.Minute, 0 // without entries
		s := p.ReachOutside(&outside.Hosts{}, in)
		p.WantAlerts(3*time.Minute, "problem service/svc-1")
		p.Has(p.WantAlerts(3*time.Minute, "resolved service/svc-1")[0].Summary, "removed")
		s.RenewAs(fixture.Ctx, "db", model.NotFound)
	})
}

func TestLease_CountsAgainAfterARestartAndAMaintenance(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		wantAfter := func(pause time.Duration, status model.ServiceStatus) {
			t.Helper()
			time.Sleep(pause)
			fixture.Equal(t, "status", status, s.Service("svc-1").Status)
		}
		s.AddServices(healthtest.Lease(1))
		wantAfter(85*time.Second, model.ServiceRunning)
		s.RestartAfter(time.Hour)
		wantAfter(55*time.Second, model.ServiceRunning)
		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{ServiceID: "db", Duration: new(2 * time.Minute)})
		wantAfter(175*time.Second, model.ServiceRunning)
		wantAfter(10*time.Second, model.ServiceRemoved)
	})
}

func TestLease_InAnInstanceWaitsForItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s, _, err := h.RegisterService(fixture.Ctx, model.RegisterServiceInput{
			InstanceID: h.TheInstance.ID, Name: "api", RemoveAfter: time.Minute, Checks: []model.Check{{Name: "c", Kind: model.TTLCheck}},
		})
		fixture.NoError(t, err)
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckCritical}, 1)
		time.Sleep(2 * time.Minute)
		fixture.Equal(t, "on a silent node", model.ServiceRunning, h.Service(s.ID).Status)
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckCritical}, 90)
		fixture.Equal(t, "after its return", model.ServiceRemoving, h.Service(s.ID).Status)
	})
}

func TestMaintenance_InAnInstanceIsNoFlapAndNoProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := fixture.Registered(t, h, nil)
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckOK}, 1)
		board := healthtest.NewBoard(t, h.Server, model.HealthFilter{})
		released := h.Follow(t, fixture.Ctx, nil, watch.Request{})
		for k := range 9 {
			healthtest.Maintain(t, h.Server, model.SetMaintenanceInput{NodeID: string(h.TheNode.ID), End: k%2 == 1})
			healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckOK}, 1)
			fixture.Equal(t, "entries", k%2, len(fixture.Entries(t, h.Server, s.Name)))
			fixture.Equal(t, "events", 1, len(released()))
			board.WantAgreement()
		}
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckCritical}, 10)
		fixture.Equal(t, "problems", 0, h.WhyCluster(fixture.Ctx).ProblemCount)
		board.WantAgreement()
		time.Sleep(time.Minute) // its node falls silent
		board.WantAgreement()
	})
}

// olderFollower is a cluster of servers that is being upgraded.
type olderFollower struct {
	registry.Servers
	format int64
}

func (f olderFollower) List() []*model.Server {
	return []*model.Server{{Name: "s2", HasOlderFormat: true, Format: f.format}}
}

func (olderFollower) Risks() (string, time.Time) { return "", time.Time{} }

func (olderFollower) Leads() bool { return true }

func TestExternal_WaitsForTheUpgradeOfAllServers(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Opened: func(r *registry.Registry) {
		healthtest.CheckingHosts(&outside.Hosts{})(r)
		r.Servers = olderFollower{format: 30}
	}})
	fixture.WantText(t, fixture.ErrOf3(server.RegisterService(fixture.Ctx, healthtest.Lease(1))), "s2 could not store")
}

func TestExternal_IsAcceptedDuringALaterUpgrade(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Opened: func(r *registry.Registry) {
		healthtest.CheckingHosts(&outside.Hosts{})(r)
		r.Servers = olderFollower{format: 31}
	}})
	if _, _, err := server.RegisterService(fixture.Ctx, healthtest.Lease(1)); err != nil {
		t.Fatal(err)
	}
}

func TestExternal_WhyNamesAManualEntryThatOutlastsAFailure(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		s.WantFeed(time.Minute, healthtest.Fresh(1))
		entry := fixture.Entries(t, s.Server, "db")[0]
		manual := model.RegisterInput{Cluster: "main", Protocol: entry.Protocol, Service: "db", Address: healthtest.HostAt(1), Port: entry.Port}
		fixture.NoError(t, fixture.ErrOf3(s.Register(fixture.Ctx, manual)))
		s.Outside.Set(outside.Silent, healthtest.HostAt(1))
		s.WantFeed(time.Minute, healthtest.Fresh(1))
		remedies := s.WhyCluster(fixture.Ctx).Problems[0].Remedies
		want := "muster registration remove main " + entry.Protocol + " db 198.51.100.1 --port 5432"
		fixture.Equal(t, "the fix", want, remedies[len(remedies)-1].Command)
	})
}

func TestExternal_IsSilencedByName(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		silence, _, err := s.Alerts().Silence(fixture.Ctx, model.SilenceAlertsInput{Subject: "db", Duration: time.Hour})
		fixture.NoError(t, err)
		fixture.Equal(t, "the subject", "service/svc-1", silence.Subject)
	})
}

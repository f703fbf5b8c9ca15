package external_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func TestExternal_SaysWhyItHasNoEntry(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		type input = model.RegisterServiceInput
		none := []model.RegistrationSpec{}
		for want, in := range map[string]input{
			"":                                  {Name: "db", Address: healthtest.HostAt(1), Port: 1},
			"it has no port":                    {Name: "db", Address: healthtest.HostAt(2)},
			"its settings ask for no entry":     {Name: "db", Address: healthtest.HostAt(3), Port: 1, RegisterWhenStable: none},
			"its name is not valid in the feed": {Name: "d.b", Address: healthtest.HostAt(4), Port: 1},

			"an entry needs an IP address, and its address is a host name": {Name: "db", Address: "db.example", Port: 1},
		} {
			service, _, err := s.RegisterService(fixture.Ctx, in)
			fixture.NoError(t, err)
			time.Sleep(time.Second)
			fixture.Equal(t, "the reason", want, s.WhyNoEntry(service))
			fixture.Equal(t, "whether it has an entry", want == "", len(s.ServiceEntries(service)) == 1)
		}
	})
}

func TestExternal_LeavesItsFlapsAtItsOldAddress(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Lease(2))
		for range 9 {
			s.RenewAs(fixture.Ctx, "svc-2", "")
			time.Sleep(time.Second)
			_, err := s.ReportCheck(fixture.Ctx, model.ReportCheckInput{ServiceID: "svc-2", Check: "alive", Status: model.CheckCritical})
			fixture.NoError(t, err)
			time.Sleep(time.Second)
		}
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-2", RemoveAfter: new(time.Hour)}, "")
		s.RenewAs(fixture.Ctx, "svc-2", "")
		s.WantFeed(10*time.Second, healthtest.Fresh(1))
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-2", Address: new(healthtest.HostAt(3))}, "")
		s.RenewAs(fixture.Ctx, "svc-2", "")
		s.WantFeed(time.Second, healthtest.Fresh(1, 3))
	})
}

func TestExternal_WarnsOfAManualEntry(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1), healthtest.Database(2))
		s.WantFeed(time.Second, healthtest.Fresh(1, 2))
		entry := s.ServiceEntries(s.Service("svc-1"))[0]
		manual := model.RegisterInput{
			Cluster: entry.Cluster, Protocol: entry.Protocol, Service: entry.Service, Address: entry.Address, Port: entry.Port,
		}
		fixture.NoError(t, fixture.ErrOf3(s.Register(fixture.Ctx, manual)))
		_, err := s.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: "svc-1"})
		fixture.NoError(t, err)
		s.WantFeed(time.Second, healthtest.Fresh(1, 2))
		fixture.Equal(t, "its warnings", 1, len(s.ServiceWarnings(fixture.Ctx, s.Service("svc-1"))))
		fixture.Equal(t, "the warnings of the other", 0, len(s.ServiceWarnings(fixture.Ctx, s.Service("svc-2"))))
	})
}

// A caller waits for each commit, and a commit waits for the disk.
func TestExternal_AFirstReportPublishesInItsOwnCommit(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		cautious := healthtest.Lease(2)
		cautious.StableFor = 5 * time.Second
		s.AddServices(healthtest.Lease(1), cautious)
		time.Sleep(time.Second)

		before := s.Stats().Commits
		s.RenewAs(fixture.Ctx, "svc-1", "")
		s.WantFeed(time.Second, healthtest.Fresh(1))
		fixture.Equal(t, "commits", before+1, s.Stats().Commits)

		s.RenewAs(fixture.Ctx, "svc-2", "")
		s.WantFeed(4*time.Second, healthtest.Fresh(1))
		s.WantFeed(3*time.Second, healthtest.Fresh(1, 2))
	})
}

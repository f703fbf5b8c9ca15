package discovery_test

// These tests show cells of docs/guides/failures.md. A table in internal/test/deptest names them.

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// The domain of an instance leads to the instance itself, whatever the checks of its services say.
func TestWhenSomethingFails_AnInstanceWithAFailingServiceKeepsItsDomain(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, cluster *fixture.Cluster) {
		instance := cluster.Launch(t, model.LaunchInstanceInput{
			Type:  model.Nano,
			Image: "minimal",
			Hosts: []model.HostInput{{Host: "dev.internal", Port: new(80)}},
		})
		service, _, err := cluster.DeployService(fixture.Ctx, fixture.Web(instance.ID))
		fixture.NoError(t, err)

		cluster.Alter = func(_ *model.Node, report *model.InstanceReportInput) {
			fixture.ApplyBehaviour(&report.Services[0], "sick")
		}
		cluster.Advance(5 * time.Second)

		fixture.Equal(t, "the health", model.HealthBad, cluster.ServiceHealth(cluster.Service(service.ID)))
		node := fixture.FollowAsNode(t, cluster.Server, cluster.Machines[0], "")
		fixture.Equal(t, "the backends of the domain", 1, len(node.Backends(string(instance.ID))))
	})
}

// A service in an instance has no previous release. If it cannot start, it stays FAILED and out of the feed.
func TestWhenSomethingFails_AServiceThatCannotStartIsNotRolledBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		host := fixture.NewHost(t, fixture.Setup{})
		service := host.Deploy(t, func(input *model.DeployServiceInput) {
			input.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "main", Protocol: "http"}}
		})

		host.ReportStatus(t, model.Running, fixture.ServiceReport(service, model.ServiceFailed, model.HealthBad))
		for range 60 { // ten minutes, twice the deadline of an app's release
			time.Sleep(10 * time.Second)
			host.Beat(t, host.TheNode)
		}

		after := fixture.WantService(t, host, service.ID, model.ServiceFailed, model.HealthBad)
		fixture.Equal(t, "the generation", service.Generation, after.Generation)
		fixture.WantEntries(t, host.Server, "web", 0)
	})
}

// An error is an answer, so it is no sign that the server is cut off: even the last service of a name leaves the feed.
func TestWhenSomethingFails_ExternalServicesThatAnswerWithErrorsLeaveTheFeed(t *testing.T) {
	const works, fails = "HTTP/1.0 200 OK\r\n\r\n", "HTTP/1.0 500 Internal Server Error\r\n\r\n"
	healthtest.WithExternals(t, func(_ *testing.T, site *healthtest.ExternalSite) {
		for host := 1; host <= 3; host++ {
			site.Outside.Answer(healthtest.HostAt(host), works)
			site.AddServices(healthtest.WithChecks(healthtest.Database(host), model.Check{Kind: model.HTTPCheck}))
		}
		site.WantFeed(15*time.Second, healthtest.Fresh(1, 2, 3))

		site.Outside.Answer(healthtest.HostAt(1), fails)
		site.WantFeed(11*time.Second, healthtest.Fresh(2, 3))

		site.Outside.Answer(healthtest.HostAt(2), fails)
		site.Outside.Answer(healthtest.HostAt(3), fails)
		site.WantEmptyFeed(11 * time.Second)

		site.Outside.Answer(healthtest.HostAt(1), works)
		site.WantFeed(11*time.Second, healthtest.Fresh(1))
	})
}

// A crashed program refuses connections, which its next check notices. The service stays registered.
func TestWhenSomethingFails_ACrashedExternalServiceLeavesTheFeedUntilItListens(t *testing.T) {
	healthtest.WithExternals(t, func(_ *testing.T, site *healthtest.ExternalSite) {
		site.AddServices(healthtest.Database(1))
		site.WantFeed(15*time.Second, healthtest.Fresh(1))

		site.Outside.Set(outside.Refuses, healthtest.HostAt(1))
		site.WantEmptyFeed(11 * time.Second)

		site.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		site.WantFeed(11*time.Second, healthtest.Fresh(1))
	})
}

// The program of a lease crashes after its first report. The TTL is 30 s, and RemoveAfter is a minute.
func TestWhenSomethingFails_ACrashedLeaseIsRemoved(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, site *healthtest.ExternalSite) {
		lease := site.RegisterAs(fixture.Ctx, healthtest.Lease(1), "")
		site.RenewAs(fixture.Ctx, lease.ID, "")

		site.WantFeed(29*time.Second, healthtest.Fresh(1))
		site.WantEmptyFeed(3 * time.Second)

		time.Sleep(70 * time.Second)
		fixture.Equal(t, "the status", model.ServiceRemoved, site.Service(lease.ID).Status)
	})
}

// The server checks an external service itself, so the node under which the service is listed doesn't matter.
func TestWhenSomethingFails_AnExternalServiceOutlastsItsNode(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, site *healthtest.ExternalSite) {
		node := site.Join(t, "n1", 4, 4096) // it never sends a heartbeat
		input := healthtest.Database(1)
		input.NodeID = "n1"
		site.AddServices(input)

		site.WantFeed(time.Minute, healthtest.Fresh(1))
		site.WantFeed(5*time.Minute, healthtest.Fresh(1))
		fixture.Equal(t, "the status of the node", model.Pruned, site.View().NodeByUID(node.UID).Status)
	})
}

// A machine that reboots answers nothing. Its service leaves the feed after the next check has timed out. If most
// machines are silent together, the server may be cut off, and keeps their entries as STALE.
func TestWhenSomethingFails_ASilentExternalServiceLeavesTheFeedUnlessMostAreSilent(t *testing.T) {
	healthtest.WithExternals(t, func(_ *testing.T, site *healthtest.ExternalSite) {
		site.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3))
		site.WantFeed(15*time.Second, healthtest.Fresh(1, 2, 3))

		site.Outside.Set(outside.Silent, healthtest.HostAt(1))
		site.WantFeed(16*time.Second, healthtest.Fresh(2, 3))

		site.Outside.Set(outside.Accepts, healthtest.HostAt(1))
		site.WantFeed(16*time.Second, healthtest.Fresh(1, 2, 3))

		site.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		site.WantFeed(30*time.Second, healthtest.Stale(1, 2, 3))
	})
}

// Only the server checks external services. One that fails in its absence keeps its entry until the next check.
func TestWhenSomethingFails_ExternalServicesKeepTheirHealthWithoutTheServer(t *testing.T) {
	healthtest.WithExternals(t, func(_ *testing.T, site *healthtest.ExternalSite) {
		site.AddServices(healthtest.Database(1), healthtest.Database(2), healthtest.Database(3))
		site.WantFeed(15*time.Second, healthtest.Fresh(1, 2, 3))

		site.Stop()
		site.Outside.Set(outside.Silent, healthtest.HostAt(1))
		site.RestartAfter(time.Hour)

		site.WantFeed(time.Second, healthtest.Fresh(1, 2, 3))
		site.WantFeed(15*time.Second, healthtest.Fresh(2, 3))
	})
}

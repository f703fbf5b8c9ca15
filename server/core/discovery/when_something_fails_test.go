package discovery_test

// These tests show cells of docs/guides/failures.md. A table in internal/test/deptest names them.

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The domain of an instance leads to the instance itself, whatever the checks of its services say.
func TestWhenSomethingFails_AnInstanceWithAFailingServiceKeepsItsDomain(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	memoryOfOneNodeMB := []int{4096}
	fixture.WithCluster(t, memoryOfOneNodeMB, func(t *testing.T, cluster *fixture.Cluster) {
		instance := cluster.Launch(t, model.LaunchInstanceInput{
			Type:  model.Nano,
			Image: "minimal",
			Hosts: []model.HostInput{{Host: "dev.internal", Port: new(80)}},
		})
		service, _, err := cluster.Services.DeployService(fixture.Ctx, fixture.Web(instance.ID))
		fixture.NoError(t, err)

		// From now on, the node reports that the service runs, but fails its checks.
		cluster.Alter = func(_ *model.Node, report *model.InstanceReportInput) {
			fixture.ApplyBehaviour(&report.Services[0], "sick")
		}
		cluster.Advance(5 * time.Second)

		fixture.Equal(t, "the health", model.HealthBad, cluster.Services.ServiceHealth(cluster.Service(service.ID)))
		// Read the routes that the server sends to the node. The one backend is the instance.
		const fromScratch = ""
		node := fixture.FollowAsNode(t, cluster.Server, cluster.Machines[0], fromScratch)
		fixture.Equal(t, "the backends of the domain", 1, len(node.Backends(string(instance.ID))))
	})
}

// A service in an instance has no previous release. If it cannot start, it stays FAILED and out of the feed.
func TestWhenSomethingFails_AServiceThatCannotStartIsNotRolledBack(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		host := fixture.NewHost(t, fixture.Setup{})
		// The service web asks for an entry in the feed.
		service := host.Deploy(t, func(input *model.DeployServiceInput) {
			input.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "main", Protocol: "http"}}
		})

		// The instance runs, and the service has failed.
		host.ReportStatus(t, model.Running, fixture.ServiceReport(service, model.ServiceFailed, model.HealthBad))
		for range 60 { // ten minutes, twice the deadline of an app's release
			time.Sleep(10 * time.Second)
			host.Beat(t, host.TheNode) // keeps the node healthy
		}

		after := fixture.WantService(t, host, service.ID, model.ServiceFailed, model.HealthBad)
		// A rollback would have changed the settings, and so raised the generation.
		fixture.Equal(t, "the generation", service.Generation, after.Generation)
		fixture.WantEntries(t, host.Server, "web", 0)
	})
}

// An error is an answer, so it is no sign that the server is cut off: even the last service of a name leaves the feed.
func TestWhenSomethingFails_ExternalServicesThatAnswerWithErrorsLeaveTheFeed(t *testing.T) {
	tier.Require(t, tier.Full)
	const works, fails = "HTTP/1.0 200 OK\r\n\r\n", "HTTP/1.0 500 Internal Server Error\r\n\r\n"
	fixture.WithExternals(t, func(_ *testing.T, site *fixture.ExternalSite) {
		// The service db runs on the simulated hosts 1 to 3, each with an HTTP check every 10 s.
		for host := 1; host <= 3; host++ {
			site.Outside.Answer(fixture.HostAt(host), works)
			site.AddServices(fixture.WithChecks(fixture.Database(host), model.Check{Kind: model.HTTPCheck}))
		}
		// WantFeed waits for the given time, and then expects the entries of those hosts. Fresh means not STALE.
		site.WantFeed(15*time.Second, fixture.Fresh(1, 2, 3))

		site.Outside.Answer(fixture.HostAt(1), fails)
		site.WantFeed(11*time.Second, fixture.Fresh(2, 3))

		site.Outside.Answer(fixture.HostAt(2), fails)
		site.Outside.Answer(fixture.HostAt(3), fails)
		site.WantEmptyFeed(11 * time.Second)

		site.Outside.Answer(fixture.HostAt(1), works)
		site.WantFeed(11*time.Second, fixture.Fresh(1))
	})
}

// A crashed program refuses connections, which its next check notices. The service stays registered.
func TestWhenSomethingFails_ACrashedExternalServiceLeavesTheFeedUntilItListens(t *testing.T) {
	tier.Require(t, tier.Full)
	fixture.WithExternals(t, func(_ *testing.T, site *fixture.ExternalSite) {
		// Database(n) is the service db on the simulated host n, with a TCP check every 10 s. WantFeed waits for the
		// given time, and then expects the entries of those hosts.
		site.AddServices(fixture.Database(1))
		site.WantFeed(15*time.Second, fixture.Fresh(1))

		site.Outside.Set(outside.Refuses, fixture.HostAt(1))
		site.WantEmptyFeed(11 * time.Second)

		site.Outside.Set(outside.Accepts, fixture.HostAt(1))
		site.WantFeed(11*time.Second, fixture.Fresh(1))
	})
}

// A lease is an external service that reports its own health, and has RemoveAfter. If its program crashes, it leaves
// the feed when its TTL expires, and is removed RemoveAfter later.
func TestWhenSomethingFails_ACrashedLeaseIsRemoved(t *testing.T) {
	tier.Require(t, tier.Full)
	fixture.WithExternals(t, func(t *testing.T, site *fixture.ExternalSite) {
		const wantNoError = ""
		input := fixture.Lease(1)                                                 // on the simulated host 1
		input.Checks[0].Interval, input.RemoveAfter = 30*time.Second, time.Minute // the interval is the TTL
		lease := site.RegisterAs(fixture.Ctx, input, wantNoError)
		site.RenewAs(fixture.Ctx, lease.ID, wantNoError) // its only report before the crash

		// Each of these waits for the given time first: the entry is there after 29 s, and gone after 32 s.
		site.WantFeed(29*time.Second, fixture.Fresh(1))
		site.WantEmptyFeed(3 * time.Second)

		time.Sleep(70 * time.Second)
		fixture.Equal(t, "the status", model.ServiceRemoved, site.Service(lease.ID).Status)
	})
}

// The server checks an external service itself, so the node under which the service is listed doesn't matter.
func TestWhenSomethingFails_AnExternalServiceOutlastsItsNode(t *testing.T) {
	tier.Require(t, tier.Full)
	fixture.WithExternals(t, func(t *testing.T, site *fixture.ExternalSite) {
		const cpus, memoryMB = 4, 4096
		node := site.Join(t, "n1", cpus, memoryMB) // it never sends a heartbeat
		input := fixture.Database(1)               // the service db on the simulated host 1, whose TCP check passes
		input.NodeID = "n1"
		site.AddServices(input)

		// The entry is there after a minute, and five minutes later, when the server has removed the silent node.
		site.WantFeed(time.Minute, fixture.Fresh(1))
		site.WantFeed(5*time.Minute, fixture.Fresh(1))
		fixture.Equal(t, "the status of the node", model.Pruned, site.View().NodeByUID(node.UID).Status)
	})
}

// A machine that reboots answers nothing. Its service leaves the feed after the next check has timed out. If most
// machines are silent together, the server may be cut off, and keeps their entries as STALE.
func TestWhenSomethingFails_ASilentExternalServiceLeavesTheFeedUnlessMostAreSilent(t *testing.T) {
	tier.Require(t, tier.Full)
	fixture.WithExternals(t, func(_ *testing.T, site *fixture.ExternalSite) {
		// Database(n) is the service db on the simulated host n, with a TCP check every 10 s. WantFeed waits for the
		// given time, and then expects the entries of those hosts.
		site.AddServices(fixture.Database(1), fixture.Database(2), fixture.Database(3))
		site.WantFeed(15*time.Second, fixture.Fresh(1, 2, 3))

		site.Outside.Set(outside.Silent, fixture.HostAt(1))
		site.WantFeed(16*time.Second, fixture.Fresh(2, 3))

		site.Outside.Set(outside.Accepts, fixture.HostAt(1))
		site.WantFeed(16*time.Second, fixture.Fresh(1, 2, 3))

		site.Outside.Set(outside.Silent, fixture.HostAt(1), fixture.HostAt(2), fixture.HostAt(3))
		site.WantFeed(30*time.Second, fixture.Stale(1, 2, 3))
	})
}

// Only the server checks external services. One that fails in its absence keeps its entry until the next check.
func TestWhenSomethingFails_ExternalServicesKeepTheirHealthWithoutTheServer(t *testing.T) {
	tier.Require(t, tier.Full)
	fixture.WithExternals(t, func(_ *testing.T, site *fixture.ExternalSite) {
		// Database(n) is the service db on the simulated host n, with a TCP check every 10 s. WantFeed waits for the
		// given time, and then expects the entries of those hosts.
		site.AddServices(fixture.Database(1), fixture.Database(2), fixture.Database(3))
		site.WantFeed(15*time.Second, fixture.Fresh(1, 2, 3))

		site.Stop()
		site.Outside.Set(outside.Silent, fixture.HostAt(1)) // fails while the server is down
		site.RestartAfter(time.Hour)

		site.WantFeed(time.Second, fixture.Fresh(1, 2, 3)) // the first check has not timed out yet
		site.WantFeed(15*time.Second, fixture.Fresh(2, 3))
	})
}

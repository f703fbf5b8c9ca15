package health_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// If visitors get server errors, that counts as downtime of the app, even if its front page works. It does not count
// while only a few paths fail and most requests succeed.
func TestUptime_ServerErrorsBehindAFrontPageAreAnOutage(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)

		// Only five paths get server errors, so the downtime does not grow.
		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true, FailingPaths: 5})
		cluster.RunFor(time.Minute)
		downtimeBefore := healthtest.UptimeOf(t, cluster.Server, "web").Down
		cluster.RunFor(time.Minute)
		fixture.Equal(t, "the downtime a minute later", downtimeBefore,
			healthtest.UptimeOf(t, cluster.Server, "web").Down)

		// All but the front page fails for more than a minute: Partial without a number of paths says that.
		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true})
		cluster.RunFor(70 * time.Second)
		ingress.reportNoOutage()
		cluster.RunFor(time.Minute)

		newest := healthtest.UptimeOf(t, cluster.Server, "web").Outages[0]
		wantContains(t, newest.Reason, "get server errors")
		if newest.Duration < time.Minute || newest.EndedAt == nil {
			t.Errorf("the outage is %+v, want one of at least a minute that has ended", newest)
		}
	})
}

// An app that runs once and exits, such as a migration, has no uptime, although it has been running for a while.
func TestUptime_AOneShotHasNone(t *testing.T) {
	t.Parallel()
	withOneNode(t, func(t *testing.T, cluster *testCluster) {
		// migrate counts as an app that runs once, because web waits for it to be COMPLETED.
		project := shopProject(
			appSpec{
				Name:          "web",
				PublishedPort: 8080,
				DependsOn:     []model.Dependency{{App: "migrate", Condition: "COMPLETED"}},
			},
			appSpec{Name: "migrate", Command: "migrate"})

		cluster.simulateCommand("migrate", runsHealthy)
		cluster.startUpdate(t, project)
		cluster.Advance(15 * time.Second)
		cluster.simulateCommand("migrate", exitsSuccessfully)
		cluster.Advance(20 * time.Second)

		fixture.Equal(t, "the status of the project", model.ProjectRunning, cluster.Applied().Status)
		fixture.Equal(t, "the uptime of migrate", nil, healthtest.UptimeOf(t, cluster.Server, "migrate"))
		fixture.Equal(t, "whether web has an uptime", true, healthtest.UptimeOf(t, cluster.Server, "web") != nil)
	})
}

// If a domain fails while its app already has a problem with a mount, the older problem does not hide the outage. The
// app's reason names the domain first, and the domain gets an alert.
func TestUptime_AnOutageBesideAHiddenMount(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.deployWebApp(t, model.HostInput{Host: "a.localhost"}) // its replica is svc-1, on the instance i-1
		cluster.keepReportingConditions(t, "n1",
			model.NodeConditionInput{Code: model.MountHidden, Object: "i-1", Message: "a mount is hidden"})
		cluster.keepReportingNoOutage(t)
		cluster.RunFor(5 * time.Minute)
		alertsBefore := len(allAlerts(cluster))

		// The replica accepts requests, but does not answer.
		cluster.keepReportingOutage(t, "a.localhost", routing.Frozen)
		cluster.RunFor(2 * time.Minute)

		reason := cluster.Insight.GroupOf(fixture.Ctx, cluster.View().Service("svc-1")).Reason // of the app of that replica
		beginsWithDomain := strings.HasPrefix(reason, "requests to a.localhost fail")
		if !beginsWithDomain || !strings.HasSuffix(reason, "a mount is hidden") {
			t.Errorf("reason = %q, want the domain first, and then the mount", reason)
		}
		wantContains(t, fmt.Sprint(allAlerts(cluster)[alertsBefore:]), "a.localhost")
	})
}

package health_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// If a domain moves from one project to another, a subscriber of the first project gets an event which says that the
// domain has left its filter. A subscriber of the second gets an ordinary one.
func TestHealth_AHostLeavesOneProjectForAnother(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		deployBehindIngress(t, cluster, web) // in shop
		start := cluster.Insight.ServerInfo().Cursor

		// The app of shop is removed, and an app of the project blog takes its domain.
		_, _, err := cluster.RemoveApp(fixture.Ctx, "shop/web")
		fixture.NoError(t, err)
		blog := shopProject(appSpec{Name: "web", Domain: "shop.localhost"})
		blog.Name, blog.Source = "blog", "/src/blog"
		_, _, err = cluster.Versions.Apply(fixture.Ctx, blog)
		fixture.NoError(t, err)

		// Each subscriber replays the changes since the start, and hears of the domain. A derived event may repeat that.
		for _, test := range []struct {
			project  string
			wantLeft bool
		}{
			{project: "shop", wantLeft: true},
			{project: "blog", wantLeft: false},
		} {
			domainsOfProject := &model.HealthFilter{Project: &test.project, Kinds: []model.ChangeKind{model.KindHost}}
			subscription := subscribeToHealth(t, cluster.Server,
				healthArguments{Filter: domainsOfProject, Since: &start})
			var left []bool
			for _, event := range subscription.newEvents() {
				if event.Type == model.EventChange {
					left = append(left, event.Left)
				}
			}
			fixture.Equal(t, "the field left in each event for "+test.project, []bool{test.wantLeft}, slices.Compact(left))
		}
	})
}

// An outage of a domain changes the severity of its app, although the app's record stays the same. A subscriber of apps
// gets an event when the outage begins, and when it ends.
func TestHealth_AnAppFollowsTheOutageOfItsDomain(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)
		apps := subscribeToHealth(t, cluster.Server, healthArguments{
			Filter: &model.HealthFilter{All: true, Kinds: []model.ChangeKind{model.KindApp}},
			Since:  new(cluster.Insight.ServerInfo().Cursor),
		})

		ingress.reportOutage(outage{Cause: routing.Errors}) // all requests get server errors
		cluster.RunFor(10 * time.Second)
		fixture.Equal(t, "during the outage", model.SeverityCritical, severityInLastChange(cluster, apps.newEvents()))

		ingress.reportNoOutage()
		cluster.RunFor(time.Minute)
		fixture.Equal(t, "after the outage", model.SeverityOK, severityInLastChange(cluster, apps.newEvents()))
	})
}

// severityInLastChange returns the severity in the last event about a change of an object, or "" if there is none.
func severityInLastChange(cluster *testCluster, events []*model.Event) (last model.Severity) {
	for _, event := range events {
		if event.Type == model.EventChange && event.Problem() == nil {
			last = *cluster.Insight.EventSeverity(fixture.Ctx, event)
		}
	}
	return last
}

// The record of a domain stays the same while the node of its app or instance is silent or lost, but its severity does
// not.
func TestHealth_ADomainFollowsItsNode(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		deployBehindIngress(t, cluster, appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}) // on n1
		cluster.Launch(t, model.LaunchInstanceInput{
			Type: model.Small, Image: "minimal", NodeID: new("n1"),
			Hosts: []model.HostInput{{Host: "box.localhost", Port: new(80)}},
		})
		cluster.RunFor(time.Minute)
		subscriber := subscribeToSeverities(t, cluster.Server, model.HealthFilter{Kinds: []model.ChangeKind{model.KindHost}})
		wantDomains := func(when string, want model.Severity) {
			t.Helper()
			subscriber.board.Read()
			for _, name := range []string{"shop.localhost", "box.localhost"} {
				event := subscriber.lastEventOf(state.Kind[model.Host](model.KindHost).ID(name))
				fixture.Equal(t, name+" "+when, want, *cluster.Insight.EventSeverity(fixture.Ctx, event))
			}
		}
		wantDomains("at first", model.SeverityOK)

		cluster.silenceAgents("n1")
		cluster.RunFor(45 * time.Second)
		wantDomains("on a silent node", model.SeverityWarning)

		cluster.resumeAgents(t, "n1")
		cluster.RunFor(time.Minute)
		wantDomains("after the node's return", model.SeverityOK)

		cluster.silenceAgents("n1")
		cluster.RunFor(45 * time.Second)
		wantDomains("on a node that is silent again", model.SeverityWarning)
		cluster.RunFor(10 * time.Minute)
		wantDomains("on a lost node", model.SeverityCritical)
	})
}

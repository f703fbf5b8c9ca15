package health_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// An app may keep failing after its database is back, because it has not reconnected. If the domain's requests still
// fail then, why says so and advises a restart. An update replaces the replicas, so that advice ends with it.
func TestAdvice_ADomainThatOutlastsItsDatabaseNeedsARestart(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Command: "serve-v1", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)
		ledger := addExternalService(t, cluster, "ledger") // the database, which the server checks by TCP
		// An update adds the host name of ledger to the environment of web, so the server knows that web uses it.
		web.Command, web.Uses = "serve-v2", ledger
		updateWithoutAlerts(t, cluster, web)
		cluster.RunFor(5 * time.Minute)

		// Some pages get server errors, but the database has not been down.
		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true})
		cluster.RunFor(10 * time.Second)
		wantNotContains(t, whyText(t, cluster, "shop/web"), "is back")

		// The database goes down and returns, and the pages keep failing.
		ledger.refuseConnections()
		cluster.RunFor(30 * time.Second)
		ledger.acceptConnections()
		cluster.RunFor(5 * time.Minute)
		wantContains(t, whyText(t, cluster, "shop/web"), "ledger is back", "muster app restart shop/web")
		worstProblem := cluster.Insight.WhyCluster(fixture.Ctx).Problems[0]
		fixture.Equal(t, "the first fix", "muster app restart shop/web", worstProblem.Remedies[0].Command)

		// The pages also fail with a replica that has started after the database's return.
		web.Command = "serve-v3"
		cluster.deployAndWait(t, shopProject(web))
		cluster.RunFor(time.Minute)
		why := whyText(t, cluster, "shop/web")
		wantContains(t, why, "get server errors")
		wantNotContains(t, why, "is back")
	})
}

// If an app still fails after an app on which it depends has been restarted and works again, why says so. The
// dependency may be indirect, as here through a migration.
func TestAdvice_AnAppThatOutlastsItsDependencyNeedsARestart(t *testing.T) {
	t.Parallel()
	withOneNode(t, func(t *testing.T, cluster *testCluster) {
		cluster.simulateCommand("migrate", exitsSuccessfully)
		cluster.deployAndWait(t, shopProject(
			appSpec{
				Name:          "web",
				Command:       "web",
				PublishedPort: 8080,
				DependsOn:     []model.Dependency{{App: "migrate", Condition: "COMPLETED"}},
			},
			appSpec{
				Name:      "migrate",
				Command:   "migrate",
				DependsOn: []model.Dependency{{App: "db", Condition: "HEALTHY"}},
			},
			appSpec{Name: "db", Command: "db", Volume: "data"}))
		cluster.Advance(5 * time.Minute)

		// Only web fails.
		cluster.simulateCommand("web", runsUnhealthy)
		cluster.Advance(time.Minute)
		wantNotContains(t, whyText(t, cluster, "shop/web"), "is back")

		// Both fail.
		cluster.simulateCommand("db", runsUnhealthy)
		cluster.Advance(time.Minute)
		wantNotContains(t, whyText(t, cluster, "shop/web"), "is back")

		// A restart cures db.
		cluster.simulateCommand("db", runsHealthy)
		_, err := cluster.Apps.RestartApp(fixture.Ctx, model.RestartAppInput{ID: appstate.AppAt(cluster.View(), "shop/db").ID})
		fixture.NoError(t, err)
		cluster.Advance(time.Minute)
		wantContains(t, whyText(t, cluster, "shop/web"), "shop/db is back, but shop/web still fails")
	})
}

// A migration can lock the tables that an app reads. So if pages hang while a migration runs, why names the migration
// as the likely cause, instead of advising a restart. It does not blame the migration for server errors.
func TestAdvice_PagesThatHangBlameARunningMigration(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		web := appSpec{Name: "web", Domain: "shop.localhost", BackedUpVolume: "data"}
		ingress := deployBehindIngress(t, cluster, web)

		// Pages hang without a migration.
		ingress.reportOutage(outage{Cause: routing.HangingPages, Partial: true})
		cluster.RunFor(10 * time.Second)
		why := whyText(t, cluster, "shop/web")
		wantContains(t, why, "muster app restart")
		wantNotContains(t, why, "migration")

		// An update starts a migration, which does not end.
		update := shopProject(web)
		update.Apps[0].App.BeforeDeploy = []string{"migrate"}
		cluster.simulateCommand("migrate", runsHealthy) // keeps running, and never exits
		cluster.startUpdate(t, update)
		cluster.RunFor(15 * time.Second)
		why = whyText(t, cluster, "shop/web")
		wantContains(t, why, "the migration of shop/web is running")
		wantNotContains(t, why, "muster app restart")

		// The pages get server errors instead of hanging.
		ingress.reportOutage(outage{Cause: routing.BrokenPages, Partial: true})
		cluster.RunFor(10 * time.Second)
		wantNotContains(t, whyText(t, cluster, "shop/web"), "likely cause")
	})
}

// If a job has failed and an external service in its environment is down, why names that service. While the service
// works, why does not mention it.
func TestAdvice_AFailedJobNamesItsExternalService(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		ledger := addExternalService(t, cluster, "ledger")
		project := shopProject(appSpec{Name: "web"})
		project.Jobs = []model.JobInput{{
			JobSettings: model.JobSettings{Name: "report", App: "web", Command: []string{"report"}},
			Env:         model.Map{"DB": ledger.FeedName}, // its host name
		}}
		cluster.deployAndWait(t, project)

		cluster.simulateCommand("report", exitsWithError)
		const noRequestID = ""
		_, _, err := cluster.Jobs.Start(fixture.Ctx, "shop/report", noRequestID)
		fixture.NoError(t, err)
		cluster.RunFor(time.Minute)
		why := whyText(t, cluster, "shop/report")
		wantContains(t, why, "has failed")
		wantNotContains(t, why, "ledger")

		ledger.refuseConnections()
		cluster.RunFor(30 * time.Second)
		wantContains(t, whyText(t, cluster, "shop/report"),
			"the job shop/report uses the external service ledger, which is down")
	})
}

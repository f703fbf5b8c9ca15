package services_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The generation of an instance counts its starts. A node's report on any generation but the present one must neither
// change a service nor publish it in the discovery feed. The three reports here that call the service healthy differ
// only in the generation.
func TestReport_OnAnotherGenerationOfTheInstanceIsIgnored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, "n1")
		instance := launchRunningInstance(t, node)
		web := deployService(t, server, publishedWebServiceIn(instance))
		node.reportServices(t, instance.ID, healthyReport(web))
		wantOnlyEntryInFeed(t, server, "web")

		// The restart begins a new generation. The service is PENDING until that generation runs.
		restarted, _, err := server.Fleet.RestartInstance(fixture.Ctx, instance.ID)
		fixture.NoError(t, err)
		wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
		reportWebHealthyIn := func(generation int64) {
			t.Helper()
			node.sendReport(t, instanceReport{
				ID:         instance.ID,
				Generation: generation,
				Status:     model.Running,
				Services:   []serviceReport{healthyReport(web)},
			})
		}

		// A report on the previous generation leaves the service PENDING.
		reportWebHealthyIn(restarted.Generation - 1)
		wantService(t, server, web.ID, model.ServicePending, model.HealthBad)

		// The new generation runs, but has not started the service yet.
		node.reportRunningWithoutServices(t, instance.ID)
		wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)
		wantEmptyFeed(t, server)

		// A report on a generation that the server has not ordered leaves the service DEPLOYING.
		reportWebHealthyIn(restarted.Generation + 1)
		wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)

		// The same report on the present generation counts, and publishes the service again.
		reportWebHealthyIn(restarted.Generation)
		wantOnlyEntryInFeed(t, server, "web")
		wantConsistentChangeLog(t, server)
	})
}

// A failed instance stays failed until someone starts it. So its service stays PENDING, even if a later report says
// that both run.
func TestReport_DoesNotReviveAServiceInAFailedInstance(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	web := deployService(t, server, webServiceIn(instance))
	node.reportServices(t, instance.ID, healthyReport(web))
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Failed})
	wantService(t, server, web.ID, model.ServicePending, model.HealthBad)

	node.reportServices(t, instance.ID, healthyReport(web))

	wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
	wantConsistentChangeLog(t, server)
}

// A service is PENDING exactly while its instance does not run, whatever the node says about the service itself.
func TestReport_CannotOverruleTheStatusThatFollowsFromTheInstance(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	web := deployService(t, server, webServiceIn(instance))
	webIsPending := []serviceReport{fixture.ServiceReport(web, model.ServicePending, model.HealthBad)}
	webIsHealthy := []serviceReport{healthyReport(web)}

	// The instance runs, so a reported PENDING is ignored, and the service stays DEPLOYING.
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running, Services: webIsPending})
	wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running, Services: webIsHealthy})
	wantService(t, server, web.ID, model.ServiceRunning, model.HealthOK)

	// From the request to stop on, the instance no longer counts as running. So the service is PENDING, even while the
	// node still reports a running instance and a healthy service.
	_, _, err := server.Fleet.StopInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running, Services: webIsHealthy})
	wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Stopped, Services: webIsHealthy})
	before := wantService(t, server, web.ID, model.ServicePending, model.HealthBad)

	// When the node finally agrees, nothing is left to commit.
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Stopped, Services: webIsPending})
	after := wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
	fixture.Equal(t, "revision after a report that agrees", before.Revision, after.Revision)
	wantConsistentChangeLog(t, server)
}

// Only the server makes a service PENDING, LOST, REMOVING or REMOVED. It ignores such a status from a node, and still
// takes the next report.
func TestReport_CannotSetAStatusThatOnlyTheServerDecides(t *testing.T) {
	t.Parallel()
	for _, status := range []model.ServiceStatus{
		model.ServicePending, model.ServiceLost, model.ServiceRemoving, model.ServiceRemoved,
	} {
		t.Run(string(status), func(t *testing.T) {
			server := fixture.Open(t, fixture.Setup{})
			node := joinNode(t, server, "n1")
			instance := launchRunningInstance(t, node)
			web := deployService(t, server, webServiceIn(instance))

			// A new service is DEPLOYING, and stays so after this report.
			node.reportServices(t, instance.ID, fixture.ServiceReport(web, status, model.HealthUnknown))
			wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)

			node.reportServices(t, instance.ID, healthyReport(web))
			wantService(t, server, web.ID, model.ServiceRunning, model.HealthOK)
		})
	}
}

// The change log says what a report has changed, and not only that there was a report.
func TestReport_IsLoggedWithWhatItChanged(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}}
	web := deployService(t, server, input)

	// The log begins with the deployment. Each step is one report, whose difference from the step before is logged.
	wantLog := []string{"deployed"}
	for _, step := range []struct {
		health        model.ServiceHealth
		healthReason  string
		check         model.CheckStatus
		pid, restarts int
		wantLogged    string
	}{
		{health: model.HealthUnknown, check: model.CheckUnknown, pid: 7, wantLogged: "its process runs"},
		{health: model.HealthOK, check: model.CheckOK, pid: 7, wantLogged: "all of its checks are OK"},
		{
			health:       model.HealthBad,
			healthReason: "its check up is CRITICAL",
			check:        model.CheckCritical,
			pid:          7,
			wantLogged:   "its check up is CRITICAL",
		},
		{health: model.HealthBad, check: model.CheckWarning, pid: 7, wantLogged: "its check up is WARNING"},
		{health: model.HealthBad, check: model.CheckWarning, pid: 8, restarts: 1, wantLogged: "it was started again"},
		{health: model.HealthBad, check: model.CheckWarning, pid: 9, restarts: 1, wantLogged: "its process was replaced"},
	} {
		report := fixture.ServiceReport(web, model.ServiceRunning, step.health)
		report.PID, report.Restarts, report.HealthReason = &step.pid, step.restarts, step.healthReason
		report.Checks = []model.CheckResult{{Name: "up", Status: step.check}}
		node.reportServices(t, instance.ID, report)
		wantLog = append(wantLog, step.wantLogged)
	}

	changesOfWeb, err := server.Insight.Changes(fixture.Ctx, nil, new(string(web.ID)), nil)
	fixture.NoError(t, err)
	var log []string
	for _, change := range changesOfWeb.Edges {
		log = append(log, change.Node.Reason)
	}
	fixture.Equal(t, "reasons in the change log", wantLog, log)
}

// The output of a check differs at nearly every run. The server shows the latest output, but commits nothing for it.
func TestReport_ANewOutputOfACheckCommitsNothing(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}}
	web := deployService(t, server, input)
	// The check goes from UNKNOWN to OK. Those are changes of status, which are committed.
	report := fixture.ServiceReport(web, model.ServiceRunning, model.HealthUnknown)
	report.Checks = []model.CheckResult{{Name: "up", Status: model.CheckUnknown}}
	node.reportServices(t, instance.ID, report)
	wantService(t, server, web.ID, model.ServiceRunning, model.HealthUnknown)
	report = healthyReport(web)
	report.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK, Output: "first"}}
	node.reportServices(t, instance.ID, report)
	wantService(t, server, web.ID, model.ServiceRunning, model.HealthOK)
	revision := server.Insight.ServerInfo().Revision

	for _, output := range []string{"second", "third", "last"} {
		report.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK, Output: output}}
		node.reportServices(t, instance.ID, report)
	}

	fixture.Equal(t, "revision, which any commit would raise", revision, server.Insight.ServerInfo().Revision)
	results := server.Services.CheckResultsThen(server.Service(web.ID))
	if len(results) != 1 || results[0].Output != "last" || results[0].Since == nil {
		t.Errorf("results = %+v, want one with the last output, and the time since which it is OK", results)
	}
}

// A crash takes three reports: the process has died, it runs again, and its check passes. A watcher of health gets one
// event for each, and the service is unhealthy until the last.
func TestReport_ACrashChangesTheHealthOnceInEachDirection(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.Checks = []model.Check{{Name: "up", Kind: model.TCPCheck}}
	web := deployService(t, server, input)
	passing := healthyReport(web)
	passing.Checks = []model.CheckResult{{Name: "up", Status: model.CheckOK}}
	node.reportServices(t, instance.ID, passing)
	beforeCrash := server.Insight.ServerInfo().Cursor

	for _, report := range []serviceReport{
		fixture.ServiceReport(web, model.ServiceRestarting, model.HealthBad),
		fixture.ServiceReport(web, model.ServiceRunning, model.HealthBad),
		passing,
	} {
		report.Restarts = 1
		node.reportServices(t, instance.ID, report)
	}

	// The watcher replays the events since before the crash.
	ctx, cancel := context.WithTimeout(fixture.Ctx, time.Minute)
	defer cancel()
	events, err := server.Subscriptions.WatchHealth(ctx, &model.HealthFilter{ServiceID: &web.ID}, watch.Request{Since: &beforeCrash})
	fixture.NoError(t, err)
	var healths []model.ServiceHealth
	for event := range events {
		if event.Type == model.EventSynced { // the watcher has reached the present
			break
		}
		healths = append(healths, event.Service.Health)
	}
	fixture.Equal(t, "health in the events",
		[]model.ServiceHealth{model.HealthBad, model.HealthBad, model.HealthOK}, healths)
}

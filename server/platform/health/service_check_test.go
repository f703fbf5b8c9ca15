package health_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// newServerWithInstance returns a server with the node n1 and the running instance i-1, which is its TheInstance.
func newServerWithInstance(t *testing.T, options registry.Options) *fixture.Host {
	t.Helper()
	return fixture.NewHost(t, fixture.Setup{Opts: options})
}

// registerServiceOnInstance registers a service on server.TheInstance.
func registerServiceOnInstance(t *testing.T, server *fixture.Host, name string, checks ...model.Check) *model.Service {
	t.Helper()
	service, _, err := server.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		InstanceID: server.TheInstance.ID,
		Name:       name,
		Port:       80,
		Checks:     checks,
	})
	fixture.NoError(t, err)
	return service
}

// reportInstanceWithoutServices lets the node report that server.TheInstance runs, and that nothing else exists.
func reportInstanceWithoutServices(t *testing.T, server *fixture.Host) {
	t.Helper()
	server.ReportStatus(t, model.Running)
}

// reportServiceHealth lets the node report that a service runs on server.TheInstance.
func reportServiceHealth(t *testing.T, server *fixture.Host, service *model.Service, health model.ServiceHealth) {
	t.Helper()
	server.ReportStatus(t, model.Running, fixture.ServiceReport(service, model.ServiceRunning, health))
}

// reportCheckResult lets the node report a run of the check named c.
func reportCheckResult(t *testing.T, server *fixture.Host, service *model.Service, result model.CheckResult) {
	t.Helper()
	const secondsToWait = 0
	healthtest.ReportRun(t, server, service, result, secondsToWait)
}

// sleepWithHeartbeats lets time pass, in which the node stays alive.
func sleepWithHeartbeats(t *testing.T, server *fixture.Host, duration time.Duration) {
	t.Helper()
	for range duration / time.Second {
		server.Beat(t, server.TheNode)
		time.Sleep(time.Second)
	}
}

// whyTextOfService returns the reasons and fixes that why gives for a service, one on each line.
func whyTextOfService(server *fixture.Host, service *model.Service) string {
	why := server.Insight.WhyService(fixture.Ctx, server.Service(service.ID))
	lines := why.Because
	for _, remedy := range why.Remedies {
		lines = append(lines, remedy.Text)
	}
	return strings.Join(lines, "\n")
}

// The health of a service is UNKNOWN while its check has not passed often enough, which is no problem. But a check can
// also answer UNKNOWN itself, by an unexpected exit status. Once it has had its runs to pass, that is a critical
// problem.
func TestCheck_ThatSaysUnknownIsAProblem(t *testing.T) {
	t.Parallel()
	// The events that a subscriber can get about the service api.
	ok := statusEvent{Name: "api", Status: "RUNNING", Severity: model.SeverityOK}
	critical := statusEvent{Name: "api", Status: "RUNNING", Severity: model.SeverityCritical}
	for _, test := range []struct {
		name             string
		passAfter        int // runs, which are 10 seconds apart
		firstResult      model.CheckStatus
		wantEarlyProblem bool // 30 seconds after the first result
		wantEvents       []statusEvent
	}{
		{
			name:        "after it has passed",
			passAfter:   3,
			firstResult: model.CheckOK,
			wantEvents:  []statusEvent{ok, critical},
		},
		{
			name:             "at the only run that it needs",
			passAfter:        1,
			firstResult:      model.CheckUnknown,
			wantEarlyProblem: true,
			wantEvents:       []statusEvent{critical},
		},
		{
			name:        "after all runs that it needs",
			passAfter:   3,
			firstResult: model.CheckUnknown,
			wantEvents:  []statusEvent{critical},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServerWithInstance(t, registry.Options{})
				service := registerServiceOnInstance(t, server, "api",
					model.Check{
						Name:      "c",
						Kind:      model.ExecCheck,
						Command:   []string{"probe"},
						PassAfter: test.passAfter,
					})
				subscription := subscribeToHealth(t, server.Server, healthArguments{})
				hasProblem := func() bool { return server.Insight.WhyCluster(fixture.Ctx).ProblemCount > 0 }

				reportCheckResult(t, server, service, model.CheckResult{Status: test.firstResult})
				sleepWithHeartbeats(t, server, 30*time.Second)
				fixture.Equal(t, "an early problem", test.wantEarlyProblem, hasProblem())

				// In every case, the check now answers UNKNOWN, and 40 seconds are enough for three runs.
				reportCheckResult(t, server, service,
					model.CheckResult{Status: model.CheckUnknown, Output: "exited with status 7"})
				sleepWithHeartbeats(t, server, 10*time.Second)
				fixture.Equal(t, "a problem", true, hasProblem())
				fixture.Equal(t, "the events", test.wantEvents,
					statusEventsOfKind(server.Server, subscription.newEvents(), model.KindService))
				wantContains(t, whyTextOfService(server, service), "status 7")
				fixture.WantService(t, server, service.ID, model.ServiceRunning, model.HealthUnknown)

				// The same status again writes nothing.
				headBefore := server.View().Head()
				reportCheckResult(t, server, service, model.CheckResult{Status: model.CheckUnknown, Output: "again"})
				sleepWithHeartbeats(t, server, 10*time.Second)
				fixture.Equal(t, "the head of the change log", headBefore, server.View().Head())

				reportCheckResult(t, server, service, model.CheckResult{Status: model.CheckOK})
				sleepWithHeartbeats(t, server, time.Second)
				fixture.Equal(t, "a problem after a pass", false, hasProblem())
			})
		})
	}
}

// The server keeps only the newest output of a check. An earlier event must not show that output as its own, even if
// the check had the same status then.
func TestCheck_APastChangeLacksLaterOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithInstance(t, registry.Options{})
		service := registerServiceOnInstance(t, server, "api", model.Check{Name: "c", Kind: model.TCPCheck})
		subscription := subscribeToHealth(t, server.Server, healthArguments{})

		for _, result := range []model.CheckResult{
			{Status: model.CheckOK, Output: "first"},
			{Status: model.CheckCritical, Output: "second"},
			{Status: model.CheckOK, Output: "newest"},
		} {
			reportCheckResult(t, server, service, result)
			sleepWithHeartbeats(t, server, time.Second)
		}

		// Each result has caused one event. All three are read only now, after the newest result.
		var outputs []string
		for _, event := range subscription.newEvents() {
			outputs = append(outputs, server.Services.CheckResultsThen(event.Service)[0].Output)
		}
		fixture.Equal(t, "the output in each event", []string{"", "", "newest"}, outputs)
	})
}

// A service with a TTL check reports its own health. Its events and why explain it by those reports. After a reported
// failure, why does not advise reporting "ok" by hand, which would only hide the failure.
func TestCheck_OfARegisteredServiceIsExplainedByItsReports(t *testing.T) {
	t.Parallel()
	reported := model.Check{Name: "c", Kind: model.TTLCheck, Interval: time.Hour}
	for _, test := range []struct {
		name   string
		checks []model.Check
		report func(*testing.T, *fixture.Host, *model.Service, model.CheckResult)
	}{
		{
			name:   "the node checks it",
			checks: []model.Check{reported, {Name: "port", Kind: model.TCPCheck}},
			report: func(t *testing.T, server *fixture.Host, service *model.Service, result model.CheckResult) {
				report := fixture.ServiceReport(service, model.ServiceRunning, model.HealthOK)
				if result.Status != model.CheckOK {
					report.Health = model.HealthBad
				}
				result.Name = "c"
				report.Checks = []model.CheckResult{result, {Name: "port", Status: model.CheckOK}}
				server.ReportStatus(t, model.Running, report)
			},
		},
		{
			name:   "the server keeps it",
			checks: []model.Check{reported},
			report: func(t *testing.T, server *fixture.Host, service *model.Service, result model.CheckResult) {
				input := model.ReportCheckInput{ServiceID: service.ID, Check: "c", Status: result.Status}
				fixture.NoError(t, fixture.ErrOf(server.ReportCheck(fixture.Ctx, input)))
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := fixture.NewHost(t, fixture.Setup{Opened: healthtest.CheckingHosts(&outside.Hosts{})})
				subscription := subscribeToHealth(t, server.Server, healthArguments{})

				service := registerServiceOnInstance(t, server, "api", test.checks...)
				wantContains(t, whyTextOfService(server, service), "its check c waits for the first report")

				test.report(t, server, service, model.CheckResult{Status: model.CheckOK})
				sleepWithHeartbeats(t, server, time.Second)
				events := subscription.newEvents()
				fixture.Equal(t, "the reason of the first event", "it waits for the first result of its checks", events[0].Reason)
				fixture.Equal(t, "the reason of the second event", "all of its checks are OK", events[1].Reason)
				fixture.Equal(t, "why", "all of its checks are OK", whyTextOfService(server, service))

				test.report(t, server, service, model.CheckResult{Status: model.CheckCritical})
				sleepWithHeartbeats(t, server, time.Second)
				const endOfCommandThatReportsOK = " c ok" // the name of the check, and the status
				wantNotContains(t, whyTextOfService(server, service), endOfCommandThatReportsOK)
			})
		})
	}
}

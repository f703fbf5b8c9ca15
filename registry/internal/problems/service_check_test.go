package problems_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

func register(t *testing.T, h *fixture.Host, checks ...model.Check) *model.Service {
	t.Helper()
	s, _, err := h.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		InstanceID: h.TheInstance.ID, Name: "api", Port: 80, Checks: checks,
	})
	fixture.NoError(t, err)
	return s
}

func explanation(h *fixture.Host, s *model.Service) string {
	why := h.WhyService(fixture.Ctx, h.Service(s.ID))
	lines := why.Because
	for _, remedy := range why.Remedies {
		lines = append(lines, remedy.Text)
	}
	return strings.Join(lines, "\n")
}

func TestCheck_ThatSaysUnknownIsAProblem(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		passAfter int
		first     model.CheckStatus
		want      []string
	}{
		"after it has passed": {3, model.CheckOK, []string{"api RUNNING OK", "api RUNNING CRITICAL"}},
		"at its first run":    {1, model.CheckUnknown, []string{"api RUNNING CRITICAL"}},
		"after all its runs":  {3, model.CheckUnknown, []string{"api RUNNING CRITICAL"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := fixture.NewHost(t, fixture.Setup{})
				s := register(t, h, model.Check{Name: "c", Kind: model.ExecCheck, Command: []string{"x"}, PassAfter: c.passAfter})
				events := h.Follow(t, fixture.Ctx, nil, watch.Request{})
				hasProblem := func() bool { return h.WhyCluster(fixture.Ctx).ProblemCount > 0 }
				healthtest.ReportRun(t, h, s, model.CheckResult{Status: c.first}, 30)
				fixture.Equal(t, "an early problem", c.passAfter == 1, hasProblem())
				healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckUnknown, Output: "exited with status 7"}, 10)
				fixture.Equal(t, "the events", c.want, h.EventSeverities(events(), model.KindService))
				fixture.Equal(t, "a problem", true, hasProblem())
				fixture.Equal(t, "the output in why", true, strings.Contains(explanation(h, s), "status 7"))
				fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthUnknown)

				head := h.View().Head()
				healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckUnknown, Output: "again"}, 10)
				fixture.Equal(t, "the head after the same report", head, h.View().Head())
				healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckOK}, 1)
				fixture.Equal(t, "a problem after a pass", false, hasProblem())
			})
		})
	}
}

func TestCheck_APastChangeLacksLaterOutput(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		s := register(t, h, model.Check{Name: "c", Kind: model.TCPCheck})
		events := h.Follow(t, fixture.Ctx, nil, watch.Request{})
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckOK, Output: "yesterday"}, 1)
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckCritical, Output: "refused"}, 1)
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckOK, Output: "today"}, 1)
		var outputs []string
		for _, e := range events() {
			outputs = append(outputs, h.CheckResults(e.Service)[0].Output)
		}
		fixture.Equal(t, "the outputs", []string{"", "", "today"}, outputs)
	})
}

func TestCheck_OfARegisteredServiceIsExplainedByItsReports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		events := h.Follow(t, fixture.Ctx, nil, watch.Request{})
		s := register(t, h, model.Check{Name: "c", Kind: model.TTLCheck, Interval: time.Hour})
		fixture.Equal(t, "the wait", true, strings.Contains(explanation(h, s), "its check c waits for the first report"))
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckOK}, 1)
		told := events()
		fixture.Equal(t, "the reasons", "registered; all of its checks are OK", told[0].Reason+"; "+told[1].Reason)
		fixture.Equal(t, "why", "all of its checks are OK", explanation(h, s))
		healthtest.ReportRun(t, h, s, model.CheckResult{Status: model.CheckCritical}, 1)
		fixture.Equal(t, "advice to overwrite a failure", false, strings.Contains(explanation(h, s), " c ok"))
	})
}

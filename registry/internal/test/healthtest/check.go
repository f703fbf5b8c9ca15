package healthtest

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// ReportRun reports a run of the check c, and lets time pass with heartbeats.
func ReportRun(t *testing.T, h *fixture.Host, s *model.Service, status model.CheckStatus, output string, seconds int) {
	t.Helper()
	healths := map[model.CheckStatus]model.ServiceHealth{"OK": model.HealthOK, "CRITICAL": model.HealthBad, "UNKNOWN": model.HealthUnknown}
	report := fixture.ServiceReport(s, model.ServiceRunning, healths[status])
	report.Checks = []model.CheckResult{{Name: "c", Status: status, Output: output, At: new(time.Now())}}
	h.ReportStatus(t, model.Running, report)
	for range seconds {
		_, err := h.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation})
		fixture.NoError(t, err)
		time.Sleep(time.Second)
	}
}

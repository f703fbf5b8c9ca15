package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestReasons_TheCodeChoosesTheRemedy(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		f.runs(webApp(1))
		for reason, want := range map[model.Reason]string{
			{Code: model.BecauseOutOfMemory, Text: "in new words"}:          "muster deploy web --memory 512M",
			{Code: model.BecauseNodeOutOfMemory, Text: "in others"}:         "muster instance top",
			{Code: "OF_A_NEWER_AGENT", Text: "out of memory"}:               "muster why svc-1",
			{Code: model.BecauseExited, Text: "run muster app recover web"}: "muster why svc-1",
		} {
			f.alter = func(_ *model.Node, m *model.InstanceReportInput) {
				s := &m.Services[0]
				s.Status, s.Health = model.ServiceRestarting, model.HealthBad
				s.Reason, s.ReasonCode = reason.Text, reason.Code
			}
			f.pass(time.Second)
			same(t, "the code", reason.Code, f.first().ReasonCode())
			remedies := f.WhyApp(ctx, f.Seen(ctx).App("web")).Remedies
			same(t, reason.Text, want, remedies[0].Command)
			for _, r := range remedies {
				if r.Command == "muster app recover web" {
					t.Error("a line of the log has led to the advice to give up data")
				}
			}
		}
		f.alter = nil
		f.pass(time.Second)
		same(t, "the code of a service that runs", model.ReasonCode(""), f.first().ReasonCode())
	})
}

func TestReasons_OfAnAppWhoseNodeIsLost(t *testing.T) {
	t.Parallel()
	withData(t, func(t *testing.T, f *farm) {
		check := func(want model.ReasonCode) {
			t.Helper()
			a := f.Seen(ctx).App("web")
			same(t, a.StatusReason, want, a.StoredCode.Code)
		}
		f.lose(0)
		check(model.BecauseNodeLost)
		f.disks.failure = "damaged"
		f.recover(model.RecoverAppInput{})
		check(model.BecauseVolumeLost)
	})
}

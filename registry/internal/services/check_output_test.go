package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestService_ChecksAndReasonsHideValues(t *testing.T) {
	t.Parallel()
	const url = "postgres://shop:hunter2@db/shop"
	h := fixture.NewHost(t, fixture.Setup{})
	s := h.Deploy(t, func(in *model.DeployServiceInput) { in.Env = model.Map{"URL": url, "N": "1"} })
	for printed, want := range map[string]string{
		"no answer from " + url:  "no answer from $URL",
		url[8:] + " was cut":     "$URL was cut",
		"wrong password hunter2": "wrong password $URL",
		"1 of 2 are ready":       "1 of 2 are ready",
	} {
		m := fixture.ServiceReport(s, model.ServiceRunning, model.HealthBad)
		m.Reason = printed
		m.Checks = []model.CheckResult{{Name: "db", Status: model.CheckCritical, Output: printed}}
		h.ReportStatus(t, model.Running, m)
		now := fixture.WantService(t, h, s.ID, model.ServiceRunning, model.HealthBad)
		if output := h.CheckResults(now)[0].Output; output != want || now.StatusReason != want {
			t.Errorf("the output is %q and the reason %q, want %q", output, now.StatusReason, want)
		}
	}
}

// A quick node confirms a removal before the caller's answer is written, which still has the results of the checks.
func TestCheckOutput_OutlastsTheRemoval(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
	s, _, err := w.DeployService(fixture.Ctx, model.DeployServiceInput{
		Name:       "web",
		InstanceID: &w.Launch(t, fixture.Launch(model.Nano)).ID,
		Command:    []string{"x"},
		Checks:     []model.Check{{Name: "tcp", Kind: model.TCPCheck, Port: 80}},
	})
	if err != nil {
		t.Fatal(err)
	}
	a.RunServices(t, w)
	a.Machines[0].Services[0].Checks = []model.CheckResult{{Name: "tcp", Status: model.CheckOK, Output: "connected"}}
	a.Reports(t, w)
	if s, _, err = w.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	a.Fetches(t, w)
	a.Machines[0].Services = nil
	a.Reports(t, w)
	fixture.Equal(t, "the status", model.ServiceRemoved, w.Service(s.ID).Status)
	fixture.Equal(t, "the output", "connected", w.CheckResults(s)[0].Output)
}

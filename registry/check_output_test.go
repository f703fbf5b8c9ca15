package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestService_ChecksAndReasonsHideValues(t *testing.T) {
	t.Parallel()
	const url = "postgres://shop:hunter2@db/shop"
	h := newHost(t, setup{})
	s := h.deploy(t, func(in *model.DeployServiceInput) { in.Env = model.Map{"URL": url, "N": "1"} })
	for printed, want := range map[string]string{
		"no answer from " + url:  "no answer from $URL",
		url[8:] + " was cut":     "$URL was cut",
		"wrong password hunter2": "wrong password $URL",
		"1 of 2 are ready":       "1 of 2 are ready",
	} {
		m := said(s, model.ServiceRunning, model.HealthBad)
		m.Reason = printed
		m.Checks = []model.CheckResult{{Name: "db", Status: model.CheckCritical, Output: printed}}
		h.tell(t, model.Running, m)
		now := wantService(t, h, s.ID, model.ServiceRunning, model.HealthBad)
		if output := h.CheckResults(now)[0].Output; output != want || now.StatusReason != want {
			t.Errorf("the output is %q and the reason %q, want %q", output, now.StatusReason, want)
		}
	}
}

// A quick node confirms a removal before the caller's answer is written, which still has the results of the checks.
func TestCheckOutput_OutlastsTheRemoval(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	s, _, err := w.DeployService(ctx, model.DeployServiceInput{
		Name:       "web",
		InstanceID: &w.launch(t, launch(model.Nano)).ID,
		Command:    []string{"x"},
		Checks:     []model.Check{{Name: "tcp", Kind: model.TCPCheck, Port: 80}},
	})
	if err != nil {
		t.Fatal(err)
	}
	a.runServices(t, w)
	a.machines[0].Services[0].Checks = []model.CheckResult{{Name: "tcp", Status: model.CheckOK, Output: "connected"}}
	a.reports(t, w)
	if s, _, err = w.RemoveService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	a.fetches(t, w)
	a.machines[0].Services = nil
	a.reports(t, w)
	same(t, "the status", model.ServiceRemoved, w.Service(s.ID).Status)
	same(t, "the output", "connected", w.CheckResults(s)[0].Output)
}

package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestService_ChecksAndReasonsHideValues(t *testing.T) {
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

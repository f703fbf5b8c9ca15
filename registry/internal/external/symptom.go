package external

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/problemcode"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Symptoms returns the problems of the server that keep it from judging external services.
func Symptoms(v state.View) []state.Symptom { return append(cutOffSymptoms(v), pingSymptoms(v)...) }

func pingSymptoms(v state.View) []state.Symptom {
	var names []string
	for service := range state.UnpingedServices(v) {
		names = append(names, service.Name+"@"+service.Address())
	}
	if len(names) == 0 {
		return nil
	}
	return []state.Symptom{{
		Code:     problemcode.ServerCannotPing,
		Kind:     model.KindCluster,
		Severity: model.SeverityCritical,
		Summary:  "the server may not send ICMP echoes, so its ping checks do not run",
		Because:  []string{"these services keep their last status, and may be down: " + core.JoinFirst(names, ", ")},
		Remedies: []model.Remedy{{
			Title: "Allow ping",
			Text:  "run this on each server, and keep it in /etc/sysctl.d: " + model.PingSysctl,
		}},
	}}
}

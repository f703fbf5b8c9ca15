package external

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
)

// Symptoms returns the problems of the server that keep it from judging external services.
func Symptoms(v state.View) []state.Symptom {
	return slices.Concat(cutOffSymptoms(v), pingSymptoms(v), fileSymptoms(v))
}

// uncheckedSymptoms completes a symptom with the services whose checks do not run for a cause, or returns nil.
func uncheckedSymptoms(v state.View, cause model.CheckCause, symptom state.Symptom) []state.Symptom {
	hasCause := func(result model.CheckResult) bool { return result.WarningCause == cause }
	var names []string
	for service := range state.UncheckedServices(v) {
		if slices.ContainsFunc(service.CheckResults, hasCause) {
			names = append(names, service.Name+"@"+service.Address())
		}
	}
	if len(names) == 0 {
		return nil
	}
	symptom.Kind, symptom.Severity = model.KindCluster, model.SeverityCritical
	symptom.Because = []string{"these services keep their last status, and may be down: " + base.JoinFirst(names, ", ")}
	return []state.Symptom{symptom}
}

func fileSymptoms(v state.View) []state.Symptom {
	return uncheckedSymptoms(v, model.CauseOutOfFiles, state.Symptom{
		Code:    problemcode.ServerOutOfFiles,
		Summary: "the server has too many open files, so some of its checks do not run",
		Remedies: []model.Remedy{{
			Title: "Raise the limit",
			Text:  "restart the server with a higher ulimit -n; under systemd, set LimitNOFILE=65536",
		}},
	})
}

func pingSymptoms(v state.View) []state.Symptom {
	return uncheckedSymptoms(v, model.CauseCannotPing, state.Symptom{
		Code:    problemcode.ServerCannotPing,
		Summary: "the server may not send ICMP echoes, so its ping checks do not run",
		Remedies: []model.Remedy{{
			Title: "Allow ping",
			Text:  "run this on each server, and keep it in /etc/sysctl.d: " + model.PingSysctl,
		}},
	})
}

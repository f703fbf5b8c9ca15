// Package checkhealth derives the health of a service from its checks, for agents and for the server alike.
//
// It does NOT know processes, instances or nodes.
package checkhealth

import (
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Worst returns the health that follows from the worst result, a reason that names its check, and that result. Both are
// empty for a healthy service.
func Worst(results []model.CheckResult) (health model.ServiceHealth, reason string, worst model.CheckResult) {
	statuses := []model.CheckStatus{model.CheckOK, model.CheckWarning, model.CheckUnknown, model.CheckCritical}
	healths := []model.ServiceHealth{model.HealthOK, model.HealthWarning, model.HealthUnknown, model.HealthBad}
	highest := 0
	for _, result := range results {
		if rank := slices.Index(statuses, result.Status); rank > highest {
			highest, worst = rank, result
			reason = "its check " + result.Name + " is " + string(result.Status)
		}
	}
	if worst.MissedFor > 0 {
		reason += ": no report came within " + phrase.Span(worst.MissedFor)
	}
	return healths[highest], reason, worst
}

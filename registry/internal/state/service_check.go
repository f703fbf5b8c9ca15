package state

import (
	"cmp"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// byAwaitedCheck is the index of the services for which AwaitsCheck holds, and also its only key.
const byAwaitedCheck = "awaited-check"

// HasUnknownCheck reports whether the server has recorded that a check of a service says UNKNOWN after its start.
func HasUnknownCheck(s *model.Service) bool {
	return isUndecided(s) && s.ReasonCode() == model.BecauseCheckUnknown
}

// AwaitsCheck reports whether a running service has an UNKNOWN check that still counts as starting.
func AwaitsCheck(s *model.Service) bool { return isUndecided(s) && !HasUnknownCheck(s) }

func isUndecided(s *model.Service) bool {
	isUnknown := func(r model.CheckResult) bool { return r.Status == model.CheckUnknown }
	return s.Status == model.ServiceRunning && s.Health == model.HealthUnknown &&
		slices.ContainsFunc(s.CheckResults, isUnknown)
}

// MarkCheckUnknown changes a copy of a service for which AwaitsCheck holds, so that HasUnknownCheck does.
func MarkCheckUnknown(next *model.Service) {
	next.HealthReason = cmp.Or(next.HealthReason, "one of its checks is UNKNOWN")
	next.SetReasonCode(model.BecauseCheckUnknown)
}

// ServicesAwaitingChecks walks the services for which AwaitsCheck holds. It ignores the scope.
func ServicesAwaitingChecks(v View) iter.Seq[*model.Service] {
	return tableService.all(v, byAwaitedCheck, byAwaitedCheck)
}

func awaitedCheckKey(s *model.Service) string {
	if AwaitsCheck(s) {
		return byAwaitedCheck
	}
	return ""
}

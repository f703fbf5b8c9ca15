package fleet

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/checkhealth"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/feedname"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// DatedResults returns the status of each check and since when it has had that status. It leaves out the output and
// the time of the last run, which change often.
func DatedResults(before, reported []model.CheckResult, now time.Time) []model.CheckResult {
	dated := make([]model.CheckResult, 0, len(reported))
	for _, result := range reported {
		since := &now
		for _, old := range before {
			if old.Name == result.Name && old.Status == result.Status {
				since = old.Since
			}
		}
		dated = append(dated, model.CheckResult{Name: result.Name, Status: result.Status, Since: since})
	}
	return dated
}

func isSameResult(a, b model.CheckResult) bool { return a.Name == b.Name && a.Status == b.Status }

// HasSameHealth reports whether two states of a service agree in their health and in the status of each check.
func HasSameHealth(a, b *model.Service) bool {
	return a.Health == b.Health && a.HealthReason == b.HealthReason &&
		slices.EqualFunc(a.CheckResults, b.CheckResults, isSameResult) &&
		state.HasUnknownCheck(a) == state.HasUnknownCheck(b)
}

// DescribeTurnedCheck names the first check that has a new status in next, or returns "".
func DescribeTurnedCheck(service, next *model.Service) string {
	for _, result := range next.CheckResults {
		if !isSameResult(resultOf(service.CheckResults, result.Name), result) {
			return fmt.Sprintf("its check %s is %s", result.Name, result.Status)
		}
	}
	return ""
}

// WithResults returns a copy of an external service with the results of checks that have run since a time. A check that
// was added to a healthy service counts only once it has a status, or its first result is overdue.
func WithResults(service *model.Service, results []model.CheckResult, since, now time.Time) *model.Service {
	var counted []model.CheckResult
	for _, check := range service.Checks {
		result := resultOf(results, check.Name)
		isAdded := service.Health == model.HealthOK && resultOf(service.CheckResults, check.Name).Name == ""
		awaitsFirstResult := isAdded && result.Status == model.CheckUnknown && now.Sub(since) < timeToDecide(check)
		if !awaitsFirstResult {
			counted = append(counted, result)
		}
	}
	next := service.Clone()
	setResults(service, next, counted, now)
	return next
}

// keepResults gives an external service with new settings those of its previous results that still hold. After a change
// of its address or port, the checks that connect to it start again as UNKNOWN.
func keepResults(before, next *model.Service, now time.Time) {
	var results []model.CheckResult
	for _, check := range next.Checks {
		result := resultOf(before.CheckResults, check.Name)
		isAlike := func(old model.Check) bool { return old.Name == check.Name && old.Connects() == check.Connects() }
		hasMoved := check.Connects() && !hasSameEndpoint(before, next)
		isAddedQuietly := check.Connects() && !hasMoved && before.Health == model.HealthOK
		isStillValid := !hasMoved && result.Name != "" && slices.ContainsFunc(before.Checks, isAlike)
		if isStillValid {
			results = append(results, result)
		} else if !isAddedQuietly {
			results = append(results, model.CheckResult{Name: check.Name, Status: model.CheckUnknown})
		}
	}
	starting := next.Clone() // so that a reset result does not count as one that has fallen back to UNKNOWN
	starting.CheckResults = results
	setResults(starting, next, results, now)
	next.CheckResults = DatedResults(before.CheckResults, results, now)
	if next.Health != model.HealthBad {
		feedname.EndSilence(next.External, next.Health)
	}
}

// setResults stores results in next, which is a copy of service, with the health that follows from them.
func setResults(service, next *model.Service, results []model.CheckResult, now time.Time) {
	next.CheckResults = DatedResults(service.CheckResults, results, now)
	next.Health, next.HealthReason, _ = checkhealth.Worst(results)
	next.StoredCode = nil
	if state.AwaitsCheck(next) && SaysUnknown(service, next, results) {
		state.MarkCheckUnknown(next)
	}
}

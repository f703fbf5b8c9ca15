package services

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/checkhealth"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// DatedResults returns what is stored of each check, and since when it has had its status. It leaves out the details
// of the last run, which change often.
func DatedResults(before, reported []model.CheckResult, now time.Time) []model.CheckResult {
	dated := make([]model.CheckResult, 0, len(reported))
	for _, result := range reported {
		next := model.CheckResult{
			Name:         result.Name,
			Status:       result.Status,
			Since:        &now,
			MissedFor:    result.MissedFor,
			Warning:      result.Warning,
			WarningCause: result.WarningCause,
			ReportedAt:   result.ReportedAt,
			AwaitedSince: result.AwaitedSince,

			StrictRedirects: result.StrictRedirects,
		}
		if old := resultOf(before, result.Name); isSameResult(old, result) {
			next.Since, next.FailingSince = old.Since, old.FailingSince
		} else if result.Status == model.CheckCritical {
			next.FailingSince = earlierFailure(result, now)
		}
		dated = append(dated, next)
	}
	return dated
}

// earlierFailure returns the time of a check's first failed run by the clock of now, or nil if that run has just ended.
func earlierFailure(result model.CheckResult, now time.Time) *time.Time {
	if result.FailingSince == nil || result.At == nil || !result.At.After(*result.FailingSince) {
		return nil
	}
	return new(state.Stamp(now.Add(-time.Since(*result.FailingSince))))
}

func isSameResult(a, b model.CheckResult) bool { return a.Name == b.Name && a.Status == b.Status }

// HasSameHealth reports whether two states of a service agree in their health and in the status of each check.
func HasSameHealth(a, b *model.Service) bool {
	return a.Health == b.Health && a.HealthReason == b.HealthReason &&
		slices.EqualFunc(a.CheckResults, b.CheckResults, isSameResult) &&
		state.HasUnknownCheck(a) == state.HasUnknownCheck(b)
}

// DescribeNewDetail names the first change, other than of a status, that has to be stored in the results of an external
// service. It returns "" if there is none.
func DescribeNewDetail(service, next *model.Service) string {
	for _, result := range next.CheckResults {
		old := resultOf(service.CheckResults, result.Name)
		sinceStoredReport := base.ValueOrZero(result.ReportedAt).Sub(base.ValueOrZero(old.ReportedAt))
		switch {
		case result.WarningCause != old.WarningCause && result.Warning == "":
			return fmt.Sprintf("the warning of its check %s has ended", result.Name)
		case result.WarningCause != old.WarningCause:
			return fmt.Sprintf("its check %s warns: %s", result.Name, result.Warning)
		case sinceStoredReport.Abs() >= model.ReportPrecision:
			return fmt.Sprintf("its check %s was reported", result.Name)
		case result.AwaitedSince != nil && old.AwaitedSince == nil:
			return fmt.Sprintf("its check %s waits for a report", result.Name)
		case result.StrictRedirects && !old.StrictRedirects && result.Status != model.CheckUnknown:
			return fmt.Sprintf("its check %s has followed a redirect in time", result.Name)
		}
	}
	return ""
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
	dateLongTTLs(service, counted, since)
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
		isStillValid := !hasMoved && result.Name != "" && slices.ContainsFunc(before.Checks, isAlike)
		switch {
		case isStillValid:
			results = append(results, result)
		case !check.Connects():
			results = append(results, firstResultOfTTL(before, next, check))
		case hasMoved:
			results = append(results, model.CheckResult{Name: check.Name, Status: model.CheckUnknown})
		case before.Health != model.HealthOK: // a healthy service gets no result until the new check has run
			results = append(results, firstResultOfDial(before, next, check))
		}
	}
	dateLongTTLs(next, results, now)
	starting := next.Clone() // so that a reset result does not count as one that has fallen back to UNKNOWN
	starting.CheckResults = results
	setResults(starting, next, results, now)
	next.CheckResults = DatedResults(before.CheckResults, results, now)
	if next.Health != model.HealthBad {
		feedname.EndSilence(next.External, next.Health)
	}
}

// firstResultOfDial returns the result of a new check that connects to an unchanged endpoint. If it replaces a failed
// check, it fails until it has passed, as it would under the previous name. Otherwise an edit would hide the failure,
// and end the STALE entries that protect the service during a cut-off.
func firstResultOfDial(before, next *model.Service, check model.Check) model.CheckResult {
	hasFailedAndLeft := func(old model.Check) bool {
		hasName := func(other model.Check) bool { return other.Name == old.Name }
		hasFailed := resultOf(before.CheckResults, old.Name).Status == model.CheckCritical
		return old.Connects() && hasFailed && !slices.ContainsFunc(next.Checks, hasName)
	}
	result := model.CheckResult{Status: model.CheckUnknown}
	if old := slices.IndexFunc(before.Checks, hasFailedAndLeft); old >= 0 {
		result = resultOf(before.CheckResults, before.Checks[old].Name)
	}
	result.Name = check.Name
	return result
}

// firstResultOfTTL returns the result of a new TTL check. Its first report may be a month away, so a new name must not
// hide an outage or postpone a deadline. A check that replaces a failed one therefore fails until its first report. A
// long TTL that replaces another one takes over its result, with the time of the last report. If an update renames
// several checks, they are paired in their order.
func firstResultOfTTL(before, next *model.Service, check model.Check) model.CheckResult {
	dropped, added := ttlsMissingFrom(next, before), ttlsMissingFrom(before, next)
	hasFailed := func(old model.Check) bool {
		return resultOf(before.CheckResults, old.Name).Status == model.CheckCritical
	}
	position := slices.IndexFunc(added, func(other model.Check) bool { return other.Name == check.Name })
	hasPredecessor := position >= 0 && position < len(dropped)
	result := model.CheckResult{}
	if failed := slices.IndexFunc(dropped, hasFailed); failed >= 0 {
		result = resultOf(before.CheckResults, dropped[failed].Name)
	} else if hasPredecessor && before.IsLongTTL(dropped[position]) && next.IsLongTTL(check) {
		result = resultOf(before.CheckResults, dropped[position].Name)
	}
	result.Name, result.Status = check.Name, cmp.Or(result.Status, model.CheckUnknown)
	return result
}

// ttlsMissingFrom returns the TTL checks of source whose names the service lacks.
func ttlsMissingFrom(service, source *model.Service) (missing []model.Check) {
	for _, check := range source.Checks {
		hasName := func(other model.Check) bool { return other.Name == check.Name }
		if !check.Connects() && !slices.ContainsFunc(service.Checks, hasName) {
			missing = append(missing, check)
		}
	}
	return missing
}

// dateLongTTLs gives each result of a long TTL a time from which it expires, and takes that from all others.
func dateLongTTLs(service *model.Service, results []model.CheckResult, now time.Time) {
	for k := range results {
		result := &results[k]
		isLong := func(check model.Check) bool { return check.Name == result.Name && service.IsLongTTL(check) }
		switch {
		case !slices.ContainsFunc(service.Checks, isLong):
			result.ReportedAt, result.AwaitedSince = nil, nil
		case result.ReportedAt != nil:
			result.AwaitedSince = nil
		case result.AwaitedSince == nil:
			result.AwaitedSince = &now
		}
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

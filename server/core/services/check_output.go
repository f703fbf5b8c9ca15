package services

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/series"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

// checkOutputs holds the last output of each check. It is not part of the state, so new output causes no commit and no
// event.
type checkOutputs struct {
	mu   sync.RWMutex
	last map[model.ServiceID][]model.CheckResult
	// ranWith has the service with the settings that the last results belong to, or nil if those are unknown.
	ranWith map[model.ServiceID]*model.Service
	// failed has the last results that were not OK, which explain a flap after the check has recovered.
	failed map[model.ServiceID][]model.CheckResult
	// durations has the response times of external services, by check.
	durations map[model.ServiceID]map[string]*series.Series
}

// Store stores the results of a service's checks, whose output has passed core.HideOutput. ranWith is the service with
// the settings that the checks have used, or nil if those may be outdated.
func (o *checkOutputs) Store(id model.ServiceID, results []model.CheckResult, ranWith *model.Service) {
	results = slices.Clone(results)
	for k := range results {
		results[k].Output = model.Storable(results[k].Output, model.MaxOutputBytes)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == nil {
		o.last, o.failed = map[model.ServiceID][]model.CheckResult{}, map[model.ServiceID][]model.CheckResult{}
		o.durations = map[model.ServiceID]map[string]*series.Series{}
		o.ranWith = map[model.ServiceID]*model.Service{}
	}
	o.addDurations(id, results)
	o.last[id], o.ranWith[id] = results, ranWith
	var failed []model.CheckResult
	for _, result := range results {
		if result.Status != model.CheckOK && result.Output != "" {
			failed = append(failed, result)
		}
	}
	if failed != nil {
		o.failed[id] = failed
	}
}

// addDurations records the runs that are newer than the last results. It needs o.mu.
func (o *checkOutputs) addDurations(id model.ServiceID, results []model.CheckResult) {
	for _, result := range results {
		previous := resultOf(o.last[id], result.Name).At
		if result.Duration == nil || result.At == nil || (previous != nil && previous.Equal(*result.At)) {
			continue
		}
		if o.durations[id] == nil {
			o.durations[id] = map[string]*series.Series{}
		}
		if o.durations[id][result.Name] == nil {
			o.durations[id][result.Name] = &series.Series{}
		}
		o.durations[id][result.Name].AddDuration(*result.At, *result.Duration)
	}
}

// ResponseTimes returns those of each check that the server runs for a service. INVALID: the span is above a day.
func (r *Area) ResponseTimes(service *model.Service, span time.Duration) ([]*model.ResponseTimes, error) {
	if span <= 0 || span > series.Longest {
		return nil, model.InvalidField("span", "%s is not between 1s and %s", span, series.Longest)
	}
	r.CheckOutputs.mu.RLock()
	defer r.CheckOutputs.mu.RUnlock()
	all := []*model.ResponseTimes{}
	for _, check := range service.Checks {
		if service.External != nil && check.Connects() {
			times := r.CheckOutputs.durations[service.ID][check.Name].ReadDurations(span, time.Now())
			times.Check = check.Name
			all = append(all, times)
		}
	}
	return all, nil
}

// ForgetEdited deletes the last runs of the checks that an update of an external service has changed, and the response
// times of those that it has removed.
func (o *checkOutputs) ForgetEdited(before, next *model.Service) {
	isOutdated := func(result model.CheckResult) bool {
		return slices.ContainsFunc(next.Checks, func(check model.Check) bool {
			return check.Name == result.Name && check.Connects() && isEdited(before, next, check)
		})
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if last, exists := o.last[next.ID]; exists {
		o.last[next.ID] = slices.DeleteFunc(slices.Clone(last), isOutdated)
	}
	maps.DeleteFunc(o.durations[next.ID], func(name string, _ *series.Series) bool {
		return !slices.ContainsFunc(next.Checks, func(check model.Check) bool { return check.Name == name })
	})
}

// isEdited reports whether a check of next tests anything else than it did in before.
func isEdited(before, next *model.Service, check model.Check) bool {
	return !hasCheck(before, check) || !hasSameEndpoint(before, next) || hasNewRules(before, next, check)
}

// UnconfirmedChecks returns the names of the checks that connect to a service, and whose last run with their present
// settings has not passed. The status OK doesn't prove such a run: it outlasts an edit of the check, a restart of the
// server, and the failures before FailAfter is reached.
func (r *Area) UnconfirmedChecks(id model.ServiceID) []string {
	names := []string{}
	service := r.View().Service(id)
	if service == nil {
		return names
	}
	r.CheckOutputs.mu.RLock()
	defer r.CheckOutputs.mu.RUnlock()
	ranWith := r.CheckOutputs.ranWith[id]
	for _, check := range service.Checks {
		if !check.Connects() {
			continue
		}
		last := resultOf(r.CheckOutputs.last[id], check.Name)
		hasPassed := last.Status == model.CheckOK && !last.Unconfirmed
		if !hasPassed || ranWith == nil || isEdited(ranWith, service, check) {
			names = append(names, check.Name)
		}
	}
	return names
}

// FailedChecks returns the last results of a service's checks that were not OK.
func (o *checkOutputs) FailedChecks(id model.ServiceID) []model.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.failed[id]
}

// Forget deletes the results of a service.
func (o *checkOutputs) Forget(id model.ServiceID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.last, id)
	delete(o.ranWith, id)
	delete(o.failed, id)
	delete(o.durations, id)
}

// resultsWithOutput returns the service's check results with the details of the last run.
func (o *checkOutputs) resultsWithOutput(service *model.Service) []model.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	results := slices.Clone(service.CheckResults)
	for k := range results {
		result := &results[k]
		last := resultOf(o.last[service.ID], result.Name)
		result.Output, result.At = last.Output, cmp.Or(last.At, result.ReportedAt)
		result.Cause, result.Duration, result.CertificateExpiresAt = last.Cause, last.Duration, last.CertificateExpiresAt
		if last.WarningCause == result.WarningCause {
			result.Warning = last.Warning
		}
	}
	return results
}

// latest returns the last reported result of a check, or the zero value.
func (o *checkOutputs) latest(id model.ServiceID, check string) model.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return resultOf(o.last[id], check)
}

// resultOf returns the result of a check, or the zero value.
func resultOf(results []model.CheckResult, check string) model.CheckResult {
	for _, result := range results {
		if result.Name == check {
			return result
		}
	}
	return model.CheckResult{}
}

// CheckResultsThen returns the check results of a service that may come from a past change. A past result gets the
// output of the last run only if that run has caused its status.
func (r *Area) CheckResultsThen(service *model.Service) []model.CheckResult {
	results := r.CheckResults(service)
	present := r.View().Service(service.ID)
	hasNoLaterRuns := service.Status == model.ServiceRemoving
	if present == nil || present.Revision == service.Revision || hasNoLaterRuns {
		return results
	}
	for k, result := range results {
		isSameStatus := r.CheckOutputs.latest(service.ID, result.Name).Status == result.Status
		isLaterRun := result.At == nil || result.Since == nil || state.Stamp(*result.At).After(*result.Since)
		if !isSameStatus || isLaterRun {
			results[k] = service.CheckResults[k]
		}
	}
	return results
}

// ServiceHealth returns the health of a service, including that of its instance and node.
func (r *Area) ServiceHealth(service *model.Service) model.ServiceHealth {
	return explain.EffectiveHealth(r.View(), service).Health
}

// ServiceEvidence returns why a service is not healthy, or nil when it is.
func (r *Area) ServiceEvidence(service *model.Service) *model.Evidence {
	v := r.View()
	health := explain.EffectiveHealth(v, service)
	if health.Health == model.HealthOK {
		return nil
	}
	evidence := &model.Evidence{Reason: health.Reason, ExitCode: service.ExitCode}
	node := v.NodeByUID(state.NodeOf(v.AnyInstance(service.InstanceID)))
	if node != nil && node.Status != model.Healthy {
		if ofNode := r.heartbeats.NodeEvidence(node); ofNode != nil {
			evidence.LastBeat = ofNode.LastBeat
			evidence.Silence = ofNode.Silence
			evidence.MissedBeats = ofNode.MissedBeats
			evidence.ClockSkew = ofNode.ClockSkew
		}
	}
	return evidence
}

// CheckResults returns the results of a service's checks, with their last output if it is known.
func (r *Area) CheckResults(service *model.Service) []model.CheckResult {
	return r.CheckOutputs.resultsWithOutput(service)
}

package fleet

import (
	"slices"
	"sync"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// checkOutputs holds the last output of each check. It is not part of the state, so new output causes no commit and no
// event.
type checkOutputs struct {
	mu   sync.RWMutex
	last map[model.ServiceID][]model.CheckResult
	// failed has the last results that were not OK, which explain a flap after the check has recovered.
	failed map[model.ServiceID][]model.CheckResult
}

// Store stores the results of a service's checks, whose output has passed core.HideOutput.
func (o *checkOutputs) Store(id model.ServiceID, results []model.CheckResult) {
	results = slices.Clone(results)
	for k := range results {
		results[k].Output = model.Storable(results[k].Output, model.MaxOutputBytes)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == nil {
		o.last, o.failed = map[model.ServiceID][]model.CheckResult{}, map[model.ServiceID][]model.CheckResult{}
	}
	o.last[id] = results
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
	delete(o.failed, id)
}

// resultsWithOutput returns the service's check results with the output and time of the last run.
func (o *checkOutputs) resultsWithOutput(service *model.Service) []model.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	results := slices.Clone(service.CheckResults)
	for k := range results {
		for _, result := range o.last[service.ID] {
			if result.Name == results[k].Name {
				results[k].Output, results[k].At = result.Output, result.At
			}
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

package fleet

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// leaseClock has since when this leader has seen each check fail with nothing to excuse it. It is not stored, so a new
// leader counts from its own start. Only RemoveExpiredLeases uses it.
type leaseClock map[failure]time.Time

// failure is one time in which a check is CRITICAL.
type failure struct {
	service model.ServiceID
	check   string
	since   int64
}

// RemoveExpiredLeases removes the services of which a check has been CRITICAL for their RemoveAfter. One goroutine has
// to call it regularly.
func RemoveExpiredLeases(ctx context.Context, r *Area) {
	now, clock := time.Now(), leaseClock{}
	for _, f := range r.unexcusedFailures(r.View()) {
		clock[f] = now
		if since, known := r.leases[f]; known {
			clock[f] = since
		}
	}
	r.leases = clock
	r.CommitStep(ctx, "remove services whose checks have failed for too long", func(v View, w *Writes) error {
		var removed model.ServiceID
		for _, f := range r.unexcusedFailures(v) {
			s := v.Service(f.service)
			if since, known := clock[f]; known && now.Sub(since) >= s.RemoveAfter && s.ID != removed {
				removed = s.ID
				r.BeginRemoval(v, w, s,
					fmt.Sprintf("removed because its check %s was CRITICAL for %s", f.check, phrase.Span(s.RemoveAfter)))
			}
		}
		return nil
	})
}

// unexcusedFailures returns the failures that count towards a removal, in order of their services.
func (r *Area) unexcusedFailures(v View) (failures []failure) {
	if v.Holds(model.Brake) || state.IsCutOff(v) {
		return nil
	}
	for s := range state.FailingLeases(v) {
		n := v.NodeByUID(state.NodeOf(v.AnyInstance(s.InstanceID)))
		isSilent := n != nil && n.Status != model.Healthy
		if isSilent || s.Status != model.ServiceRunning || s.Maintenance != nil {
			continue
		}
		for _, result := range s.CheckResults {
			latest := r.CheckOutputs.latest(s.ID, result.Name) // empty until this leader has a result
			if result.Status == model.CheckCritical && latest.Status == result.Status {
				failures = append(failures, failure{s.ID, result.Name, core.ValueOrZero(result.Since).UnixMicro()})
			}
		}
	}
	return failures
}

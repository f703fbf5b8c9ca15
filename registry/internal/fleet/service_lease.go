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

// leaseClock holds when this leader first saw each failure that counts towards a removal. It is not stored, so a new
// leader counts from its own start. Only RemoveExpiredLeases uses it.
type leaseClock map[failure]time.Time

// failure is one period in which a check is CRITICAL.
type failure struct {
	service model.ServiceID
	check   string
	since   int64
}

// RemoveExpiredLeases removes the services of which a check has been CRITICAL for their RemoveAfter. One goroutine has
// to call it regularly.
func (r *Area) RemoveExpiredLeases(ctx context.Context) {
	now, clock := time.Now(), leaseClock{}
	for _, f := range r.failuresTowardsRemoval(r.View()) {
		clock[f] = now
		if since, known := r.leases[f]; known {
			clock[f] = since
		}
	}
	r.leases = clock
	r.CommitStep(ctx, "remove services whose checks have failed for too long", func(v View, w *Writes) error {
		var removed model.ServiceID
		for _, f := range r.failuresTowardsRemoval(v) {
			s := v.Service(f.service)
			since, known := clock[f]
			hasExpired := known && now.Sub(since) >= s.RemoveAfter
			if hasExpired && s.ID != removed {
				removed = s.ID
				reason := fmt.Sprintf("removed because its check %s was CRITICAL for %s",
					f.check, phrase.Span(s.RemoveAfter))
				r.BeginRemoval(v, w, s, reason)
			}
		}
		return nil
	})
}

// failuresTowardsRemoval returns the failures that count towards a removal, in order of their services.
func (r *Area) failuresTowardsRemoval(v View) (failures []failure) {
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
				since := core.ValueOrZero(result.Since).UnixMicro()
				failures = append(failures, failure{service: s.ID, check: result.Name, since: since})
			}
		}
	}
	return failures
}

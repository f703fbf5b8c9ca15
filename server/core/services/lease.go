package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// leaseClock holds when this leader first saw each failure that counts towards a removal. It is not stored, so a new
// leader counts from its own start. Only RemoveExpiredLeases uses it.
type leaseClock map[failure]time.Time

// renewedLeases holds the leases that have registered again since RemoveExpiredLeases last read their clocks.
type renewedLeases struct{ ids sync.Map }

// add restarts the clock of a service, which may be nil. A program that registers is alive, and needs time to report.
func (r *renewedLeases) add(service *model.Service) {
	if service != nil && service.RemoveAfter > 0 {
		r.ids.Store(service.ID, true)
	}
}

func (r *renewedLeases) has(id model.ServiceID) bool {
	_, found := r.ids.Load(id)
	return found
}

// take returns the leases, and forgets them.
func (r *renewedLeases) take() map[model.ServiceID]bool {
	taken := map[model.ServiceID]bool{}
	for id := range r.ids.Range {
		r.ids.Delete(id)
		taken[id.(model.ServiceID)] = true
	}
	return taken
}

// leaseRest is multiplied by the number of failing and lost leases, and lies between two looks at them. Those then take
// the same share of a core in an outage of any size: among 10,000 leases, a look follows the last after 5 s.
const leaseRest = 500 * time.Microsecond

// failure is one period in which a check is CRITICAL.
type failure struct {
	service model.ServiceID
	check   string
	since   int64
}

// RemoveExpiredLeases removes each service that has had a CRITICAL check for its RemoveAfter. One goroutine has to call
// it regularly.
//
// The time is measured in memory, and not from the stored start of the failure. Otherwise a server that was down for an
// hour would remove failing leases as soon as it starts, before their programs could report. A failure that stops
// counting for a while, such as during maintenance, begins again at zero. So does that of a service which registers
// again.
func (r *Area) RemoveExpiredLeases(ctx context.Context) {
	now := time.Now()
	if now.Before(r.leasesDueAt) {
		return
	}
	v := r.View()
	r.leasesDueAt = now.Add(time.Duration(countWatchedLeases(v)) * leaseRest)
	clock, hasAnyExpired := leaseClock{}, false
	renewed := r.renewed.take()
	for _, failed := range r.failuresTowardsRemoval(v) {
		clock[failed] = cmp.Or(r.leases[failed], now)
		if renewed[failed.service] {
			clock[failed] = now
		}
		hasAnyExpired = hasAnyExpired || now.Sub(clock[failed]) >= v.Service(failed.service).RemoveAfter
	}
	r.leases = clock
	r.CommitStep(ctx, "remove services whose checks have failed for too long", func(v View, w *Writes) error {
		reported := endServedOutages(v, w)
		if !hasAnyExpired {
			return nil
		}
		var removed model.ServiceID
		for _, failed := range r.failuresTowardsRemoval(v) { // a service may have recovered since
			service := v.Service(failed.service)
			since, known := clock[failed]
			hasExpired := known && now.Sub(since) >= service.RemoveAfter && !r.renewed.has(service.ID)
			if hasExpired && service.ID != removed {
				removed = service.ID
				reason := fmt.Sprintf("removed because its check %s was CRITICAL for %s",
					failed.check, phrase.Span(service.RemoveAfter))
				r.BeginRemoval(v, w, withOutage(v, service, reported), reason)
			}
		}
		return nil
	})
}

// countWatchedLeases returns the number of leases that RemoveExpiredLeases has to read: those that fail or are lost.
func countWatchedLeases(v View) int {
	return base.Count(state.FailingLeases(v)) + base.Count(state.LostLeases(v))
}

// failuresTowardsRemoval returns the CRITICAL checks that count towards a removal, in order of their services.
//
// A removed service does not return by itself, so a failure counts only if it is likely to be the service's own. No
// failure counts under partition protection, or in the first minutes in which the server may be cut off. A single
// failure does not count while the service's node is not HEALTHY, during maintenance, while the server may not send
// pings, or until this leader has seen the check fail itself.
func (r *Area) failuresTowardsRemoval(v View) (failures []failure) {
	if v.Holds(model.Brake) || feedname.IsNewlyCutOff(v, r.Opts.Now()) {
		return nil
	}
	isPaused := feedname.NewlySpared(v, r.Opts.Now())
	for service := range state.FailingLeases(v) {
		node := v.NodeByUID(state.NodeOf(v.AnyInstance(service.InstanceID)))
		isSilent := node != nil && node.Status != model.Healthy
		if isSilent || isPaused[service.ID] || service.Status != model.ServiceRunning || service.Maintenance != nil {
			continue
		}
		for _, result := range service.CheckResults {
			latest := r.CheckOutputs.latest(service.ID, result.Name) // empty until this leader has a result
			isConfirmed := latest.Status == result.Status && !result.WarningCause.IsOfServer()
			if result.Status == model.CheckCritical && isConfirmed && !isInFirstInterval(service, result.Name, r.Opts.Now()) {
				since := base.ValueOrZero(result.Since).UnixMicro()
				failures = append(failures, failure{service: service.ID, check: result.Name, since: since})
			}
		}
	}
	return failures
}

// isInFirstInterval reports whether the server still retries a check of an external service that may be starting.
func isInFirstInterval(service *model.Service, name string, now time.Time) bool {
	return service.External != nil && slices.ContainsFunc(service.Checks, func(check model.Check) bool {
		return check.Name == name && check.Connects() && now.Sub(service.CreatedAt) < check.InitialDelay+check.Interval
	})
}

// continueLease gives a new lease the labels that an operator has set for the previous one, unless the registration
// has some.
func continueLease(v View, lease *model.Service, input *model.RegisterServiceInput) {
	if lease.RemoveAfter == 0 || input.Labels != nil {
		return
	}
	if previous := state.Predecessor(v, lease); previous != nil && previous.RemoveAfter > 0 {
		lease.Labels = previous.Labels
	}
}

package explain

import (
	"cmp"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// freshTurn is the age up to which the turn of a check can be the reason for which its group has just gone down.
const freshTurn = 5 * time.Second

// OutageBegan returns when a group went down, if a check of an external service has just taken it down. Otherwise it
// returns the zero time, and the outage begins now.
//
// A check turns only after several failed runs, but visitors were affected from the first. The group went down when its
// last member stopped serving, so the result is the latest of the members' times. If one of those is unknown, so is the
// beginning.
func (e Explainer) OutageBegan(group *Group) time.Time {
	var began time.Time
	hasJustTurned := false
	for service := range e.View.ServicesNamed(group.Name) {
		if key, _ := GroupOf(e.View, service); key != group.GroupKey {
			continue
		}
		left, turned := leftServiceAt(service)
		if left.IsZero() {
			return time.Time{}
		}
		began = base.Later(began, left)
		hasJustTurned = hasJustTurned || e.Now.Sub(turned) <= freshTurn
	}
	if !hasJustTurned {
		return time.Time{}
	}
	return began
}

// leftServiceAt returns when a member stopped serving, or zero if that is unknown. turned is when a later run confirmed
// that, or zero.
func leftServiceAt(service *model.Service) (left, turned time.Time) {
	switch {
	case service.RemovedAt != nil:
		return *service.RemovedAt, turned
	case state.IsInMaintenance(service):
		return service.Maintenance.CoveredSince(), turned
	}
	for _, result := range service.CheckResults {
		if result.Status != model.CheckCritical || result.Since == nil {
			continue
		}
		if failed := *cmp.Or(result.FailingSince, result.Since); left.IsZero() || failed.Before(left) {
			left, turned = failed, time.Time{}
			if result.FailingSince != nil {
				turned = *result.Since
			}
		}
	}
	return left, turned
}

// longestDelay is the longest time that an ingress needs to notice an outage. It limits what a node with a wrong clock
// can add to the downtime.
const longestDelay = 6 * time.Minute

// findDowntime returns a fault that keeps most visitors from an owner, or nil.
func (e Explainer) findDowntime(owner model.OwnerID) *state.Symptom {
	for _, symptom := range e.Facts.SymptomsOf(owner) {
		if !symptom.IsDowntime {
			continue
		}
		if earliest := e.Now.Add(-longestDelay); !symptom.DownSince.IsZero() && symptom.DownSince.Before(earliest) {
			symptom.DownSince = earliest
		}
		return &symptom
	}
	return nil
}

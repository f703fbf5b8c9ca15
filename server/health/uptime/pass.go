package uptime

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// recordPass judges the groups that may have changed, and records those that have.
//
// An owner that was down stays down while Pass.AwaitsIngresses is set. A new leader has no reports of the ingresses
// yet, and would otherwise end an outage that only they can see.
func (r *Area) recordPass(ledger *ledger) {
	pass := r.takePending()
	if pass.Groups == nil {
		return // it was taken with the previous one
	}
	ledger.advance(r.clock(), r.takeElapsed(), second((r.core.Opts.SweepInterval+longestPause)/time.Second))
	if !pass.All && !pass.Polled && len(pass.Groups) == 0 {
		return
	}
	judge := r.explainer()
	if pass.Polled { // a domain fails and recovers without a commit
		judge.AddOwnersWithOutages(pass.Groups)
		maps.Copy(pass.Groups, r.downOwners)
	}
	if pass.All {
		for key := range ledger.groups {
			pass.Groups[key] = true
		}
	}
	seesNothing := feedname.SeesNothing(judge.View, judge.Now)
	for key := range pass.Groups {
		isDownOwner := func() bool { return key.Kind != model.KindService && ledger.statusOf(key) == down }
		if !pass.AwaitsIngresses || !isDownOwner() {
			recordGroup(ledger, judge, judge.QuickGroup(key), seesNothing)
		}
		if isDownOwner() {
			r.downOwners[key] = true
		} else {
			delete(r.downOwners, key)
		}
	}
	if len(ledger.unsaved) > 0 {
		ledger.expire()
	}
}

// recordGroup turns the judgement of a group into its status in the ledger. seesNothing means that the server may be
// cut off; see feedname.SeesNothing.
//
// A group that is BUSY or WARNING without a working member keeps its previous status. So one that is down doesn't
// count as up while it tries to start, and a group that was up is not down merely because it is restarting.
func recordGroup(ledger *ledger, judge explain.Explainer, group *explain.Group, seesNothing bool) {
	key := group.GroupKey
	switch {
	case group.Removed:
		ledger.set(key, unregistered, "")
	case group.IsOneShot():
		ledger.set(key, idle, "")
	case group.IsUnchecked(), isUnchecked(group):
		ledger.set(key, unobserved, "")
	case group.Severity == model.SeverityCritical && !group.InDoubtSince.IsZero() && seesNothing:
		ledger.setInDoubt(key, ledger.timeOf(group.InDoubtSince))
	case group.Severity == model.SeverityCritical && key.Kind == model.KindService && ledger.statusOf(key) == up:
		ledger.setDownSince(key, group.Reason, judge.OutageBegan(group))
	case group.Downtime != nil && ledger.statusOf(key) == up:
		ledger.setDownSince(key, describeDowntime(group), group.Downtime.DownSince)
	case group.Downtime != nil:
		ledger.set(key, down, describeDowntime(group))
	case group.Severity == model.SeverityCritical:
		ledger.set(key, down, group.Reason)
	case group.Severity == model.SeverityIdle:
		ledger.set(key, idle, "")
	case group.Severity == model.SeverityOK, group.Works():
		ledger.set(key, up, "")
	case ledger.statusOf(key) == unregistered:
		ledger.set(key, idle, "")
	}
}

// describeDowntime returns why visitors are not served. A group whose certificate has expired has no reason of its own.
func describeDowntime(group *explain.Group) string {
	return cmp.Or(group.Reason, group.Downtime.Summary)
}

// isUnchecked reports whether the status of a group rests only on checks that the server cannot run.
func isUnchecked(group *explain.Group) bool {
	isObserved := func(service *model.Service) bool {
		return !state.IsUnchecked(service) || slices.ContainsFunc(service.CheckResults, func(result model.CheckResult) bool {
			return result.Status == model.CheckCritical && !result.WarningCause.IsOfServer()
		})
	}
	return len(group.Members) > 0 && !slices.ContainsFunc(group.Members, isObserved)
}

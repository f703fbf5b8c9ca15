package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// A check is UNKNOWN both before its first result and when its command is broken. Only the second is a problem, so the
// server records it in the service.

// SaysUnknown reports whether a check in a report is UNKNOWN because it is broken, and not because it has just started. next is the service with that report applied.
func SaysUnknown(s, next *model.Service, reported []model.CheckResult) bool {
	isSameRun := s.Status == model.ServiceRunning && s.Restarts == next.Restarts &&
		core.EqualPointees(s.PID, next.PID)
	for _, c := range next.Checks {
		now, before := resultOf(reported, c.Name), resultOf(s.CheckResults, c.Name)
		if now.Status != model.CheckUnknown {
			continue
		}
		hasFallenBack := before.Status != "" && before.Status != model.CheckUnknown
		if isSameRun && (hasFallenBack || state.HasUnknownCheck(s)) {
			return true
		}
		decidesInOneRun := max(c.PassAfter, c.FailAfter) <= 1
		if now.At != nil && decidesInOneRun {
			return true
		}
	}
	return false
}

// MarkOverdueChecks records the checks that are still UNKNOWN although their first result is overdue. It has to be called regularly.
func (r *Area) MarkOverdueChecks(ctx context.Context) {
	r.CommitStep(ctx, "note checks without a result", func(v View, w *Writes) error {
		for s := range state.ServicesAwaitingChecks(v) {
			if r.hasOverdueCheck(v, s) {
				next := s.Clone()
				state.MarkCheckUnknown(next)
				w.Service(next, next.HealthReason)
			}
		}
		return nil
	})
}

func (r *Area) hasOverdueCheck(v View, s *model.Service) bool {
	now := r.Opts.Now()
	isOverdue := func(c model.Check) bool {
		result := resultOf(s.CheckResults, c.Name)
		if result.Status != model.CheckUnknown || result.Since == nil {
			return false
		}
		if min(now.Sub(*result.Since), now.Sub(core.ValueOrZero(s.StartedAt))) < timeToDecide(c) {
			return false
		}
		latest := r.CheckOutputs.latest(s.ID, c.Name) // empty until the node has reported to this server
		expiresByItself := c.Kind == model.TTLCheck && latest.At == nil
		return latest.Status == model.CheckUnknown && !expiresByItself
	}
	return slices.ContainsFunc(s.Checks, isOverdue) && HealthOf(v, s).Health == model.HealthUnknown
}

// timeToDecide returns how long a check may need for its first status.
func timeToDecide(c model.Check) time.Duration {
	c = c.WithDefaults()
	run := time.Duration(c.Tries) * (c.Timeout + c.Pause)
	return c.InitialDelay + c.StartPeriod + time.Duration(max(c.PassAfter, c.FailAfter))*max(c.Interval, run) + run
}

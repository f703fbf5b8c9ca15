package check

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// Continue takes over the results and the schedule of the unchanged checks from a Checker whose Run has returned. The
// last report of a TTL check also holds for new settings of that check. A check whose port has changed runs at
// once. Call it before Run.
func (c *Checker) Continue(previous *Checker) {
	previous.mu.Lock()
	defer previous.mu.Unlock()
	hasNewPort := c.o.Probe.Port != previous.o.Probe.Port
	for _, s := range c.checks {
		k := slices.IndexFunc(previous.checks, func(old *state) bool { return isSameTest(old.check, s.check, hasNewPort) })
		if k < 0 {
			s.isMoved = slices.ContainsFunc(previous.checks, func(old *state) bool { return isMoved(old, s.check, hasNewPort) })
			s.start.hasCounted = s.isMoved
			continue
		}
		old := previous.checks[k]
		s.result, s.hysteresis, s.stuck, s.start = old.result, old.hysteresis, old.stuck, old.start
		s.hysteresis.FailAfter, s.hysteresis.PassAfter = s.check.FailAfter, s.check.PassAfter
		if !s.start.began.IsZero() {
			s.start.began = s.start.began.Add(s.check.InitialDelay - old.check.InitialDelay)
			s.isContinued = true
		}
	}
}

// isSameTest reports whether the result of one check holds for another.
func isSameTest(before, after model.Check, hasNewPort bool) bool {
	if after.Kind == model.TTLCheck {
		return before.Kind == after.Kind && before.Name == after.Name
	}
	hasNewTarget := hasNewPort && after.Port == 0 // a command gets the port in its environment
	return !hasNewTarget && reflect.DeepEqual(before, after)
}

// isMoved reports whether a check that has had a result now tests another port.
func isMoved(before *state, after model.Check, hasNewPort bool) bool {
	hasNewTarget := hasNewPort || before.check.Port != after.Port
	return hasNewTarget && before.check.Name == after.Name && before.result.At != nil && after.Kind != model.TTLCheck
}

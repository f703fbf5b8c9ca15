package check

import (
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	firstPause     = 100 * time.Millisecond // before the first retry; each further pause is twice as long
	startInterval  = 5 * time.Second        // the longest pause in the start period
	quickFailure   = time.Second            // a failure that takes longer is not that of a closed port
	slowStart      = 5 * time.Minute        // after the start period, a started service is retried every second for so long
	longestExcused = 10 * time.Second       // with Options.KeepsInterval
)

// start is the time until a check first passes, in which failures are retried before the next interval.
type start struct {
	check     model.Check
	began     time.Time // the end of the initial delay
	isRunning bool      // the service was not started just now: Options.KeepsInterval

	pause      time.Duration
	retryAt    time.Time // zero: no retry
	hasCounted bool      // a run has counted, so no later one is excused
	hasPassed  bool
}

// judge reports whether a run counts as a result, and plans a retry if the check has never passed. due is the time of
// the next regular run.
//
// The pause before a retry doubles, up to the interval. For a service that was just started, it stays at one second
// until five minutes after the start period, so that the service gets traffic soon after it is ready. Those retries
// don't count when they fail, or they would use up FailAfter in seconds; only the regular runs do. A service that
// already runs is retried only in its start period and its first interval, and each failure counts that is not excused.
func (s *start) judge(outcome Outcome, took time.Duration, due time.Time) (counts bool) {
	s.retryAt = time.Time{}
	s.hasPassed = s.hasPassed || outcome.Status == model.CheckOK || outcome.Status == model.CheckWarning
	if s.hasPassed {
		s.hasCounted = true
		return true
	}
	now := time.Now()
	age := now.Sub(s.began)
	isWatched := !s.isRunning && age < s.check.StartPeriod+slowStart
	s.pause = min(max(2*s.pause, firstPause), s.check.Interval)
	if isWatched {
		s.pause = min(s.pause, time.Second)
	} else if age < s.check.StartPeriod {
		s.pause = min(s.pause, startInterval)
	}
	isExcused := s.excuses(age, took)
	if isExcused || isWatched || age+s.pause < s.check.Interval {
		s.retryAt = now.Add(s.pause)
	}
	s.hasCounted = !isExcused
	return !isExcused && (s.isRunning || !now.Before(due))
}

// excuses reports whether a failure is put down to the service's start. age is the time since the initial delay ended,
// and took the duration of the run.
//
// Every failure in the start period is excused. After that, only a quick one is, and only while the next retry still
// falls into the first interval: a closed port refuses at once, whereas a timeout is a real fault. Once a failure was
// not excused, no later one is.
func (s *start) excuses(age, took time.Duration) bool {
	switch {
	case s.hasCounted:
		return false
	case age < s.check.StartPeriod:
		return true
	case s.isRunning && age+s.pause >= longestExcused:
		return false
	}
	return took < quickFailure && age+s.pause < s.check.Interval
}

// nextRun returns the time of the retry or of the next regular run, whichever is first.
func (s *start) nextRun(due time.Time) time.Time {
	if s.retryAt.IsZero() {
		return due
	}
	if !s.hasCounted || s.retryAt.Before(due) {
		return s.retryAt
	}
	return due
}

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

// judge plans the retry of a run, and reports whether that run counts. due is the time of the next regular run.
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

package check_test

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// A service that has just started may not answer yet, so its failures don't count during the first interval. Those of a
// service that started long ago count at once.
func TestChecker_ExcusesFailuresOnlyInTheFirstInterval(t *testing.T) {
	const interval = 10 * time.Second
	for _, test := range []struct {
		name       string
		startedAgo time.Duration // 0: the service starts with the test
		readyIn    time.Duration
		wantStatus model.CheckStatus // the first status after UNKNOWN
		wantWithin time.Duration
	}{
		{
			name:       "a new service that is ready soon is never CRITICAL",
			readyIn:    500 * time.Millisecond,
			wantStatus: model.CheckOK,
			wantWithin: time.Second,
		},
		{
			name:       "a new service that needs longer than an interval is CRITICAL just before the interval ends",
			readyIn:    15 * time.Second,
			wantStatus: model.CheckCritical,
			wantWithin: interval - 100*time.Millisecond,
		},
		{
			name:       "a service that started long ago is CRITICAL at once",
			startedAgo: time.Hour,
			readyIn:    15 * time.Second,
			wantStatus: model.CheckCritical,
			wantWithin: 0,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				readyAt := time.Now().Add(test.readyIn)
				failUntilReady := func(int64, io.Writer) int {
					if time.Now().After(readyAt) {
						return exitOK
					}
					return exitCritical
				}
				checker := startCheckerWithCommand(t, failUntilReady, check.Options{
					Checks:  []model.Check{{Name: "ready", Kind: model.ExecCheck, Interval: interval}},
					Started: time.Now().Add(-test.startedAgo),
				})

				time.Sleep(test.wantWithin)
				wantCheckStatus(t, checker.Checker, "ready", test.wantStatus)
				if checker.Results()[0].At == nil {
					t.Error("the result has no time")
				}
				// A single change shows that no other status came between UNKNOWN and the expected one.
				if got := checker.statusChanges.Load(); got != 1 {
					t.Errorf("the status has changed %d times, want once", got)
				}

				time.Sleep(3 * interval) // every service is ready by then
				wantCheckStatus(t, checker.Checker, "ready", model.CheckOK)
			})
		})
	}
}

// After the clock was set back, the start of a service lies in the future. Its failures must not be excused until then.
func TestChecker_FailsAlthoughTheClockWasSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := func(int64, io.Writer) int { return exitCritical }
		checker := startCheckerWithCommand(t, fail, check.Options{
			Checks:  []model.Check{{Name: "ready", Kind: model.ExecCheck}},
			Started: time.Now().Add(time.Hour).Round(0), // Round(0) leaves only the wall clock
		})

		time.Sleep(time.Minute)

		wantCheckStatus(t, checker.Checker, "ready", model.CheckCritical)
	})
}

// A new service is retried between the regular runs, so its check passes within a second of its being ready, however
// long the interval is. The retries end with that pass.
func TestChecker_NoticesAReadyServiceWithinASecond(t *testing.T) {
	for _, interval := range []time.Duration{5 * time.Second, 30 * time.Second, 10 * time.Minute} {
		for _, readyAfter := range []time.Duration{16 * time.Second, 31 * time.Second, 4 * time.Minute} {
			t.Run(fmt.Sprint("every ", interval, ", ready after ", readyAfter), func(t *testing.T) {
				readyCheck := model.Check{Name: "ready", Kind: model.ExecCheck, Interval: interval}

				timeline := recordFirstHour(t, readyCheck, startingService{FailsFor: readyAfter})

				passedAt := timeline.StatusReachedAt[model.CheckOK]
				if passedAt < readyAfter || passedAt > readyAfter+time.Second {
					t.Errorf("the check is OK after %s, want within a second after %s", passedAt, readyAfter)
				}
				for _, ranAt := range timeline.RunsAt {
					isRegular := (ranAt-passedAt)%interval == 0
					if ranAt > passedAt && !isRegular {
						t.Fatalf("the check was retried at %s, although it has passed at %s", ranAt, passedAt)
					}
				}
			})
		}
	}
}

// A new service that fails its check is retried quickly between the regular runs. Those retries don't count towards
// FailAfter, which they would use up in seconds. If the service never becomes ready, they end, and only the regular
// runs remain.
func TestChecker_RetriesOfANewServiceDoNotCountAsFailures(t *testing.T) {
	const interval = 30 * time.Second
	readyCheck := model.Check{Name: "ready", Kind: model.ExecCheck, Interval: interval, FailAfter: 3}

	timeline := recordFirstHour(t, readyCheck, startingService{FailsFor: 2 * time.Hour}) // never ready in that hour

	if failedAt := timeline.StatusReachedAt[model.CheckCritical]; failedAt < 2*interval || failedAt > 3*interval {
		t.Errorf("the check is CRITICAL after %s, want in its third interval", failedAt)
	}
	runs := timeline.RunsAt
	if lastPause := runs[len(runs)-1] - runs[len(runs)-2]; lastPause != interval {
		t.Errorf("the last two runs are %s apart, want %s", lastPause, interval)
	}
}

// startingService fails its check for some time after its start, and then passes.
type startingService struct{ FailsFor time.Duration }

// checkTimeline has times since the start of a service.
type checkTimeline struct {
	RunsAt          []time.Duration
	StatusReachedAt map[model.CheckStatus]time.Duration
}

// recordFirstHour runs an exec check against a service for an hour of virtual time.
func recordFirstHour(t *testing.T, execCheck model.Check, service startingService) checkTimeline {
	timeline := checkTimeline{StatusReachedAt: map[model.CheckStatus]time.Duration{}}
	synctest.Test(t, func(t *testing.T) {
		started := time.Now()
		var checker *check.Checker
		options := check.Options{Checks: []model.Check{execCheck}}
		options.Changed = func() { timeline.StatusReachedAt[checker.Results()[0].Status] = time.Since(started) }
		options.Probe.Exec = func(context.Context, []string, io.Writer) (driver.Exit, error) {
			timeline.RunsAt = append(timeline.RunsAt, time.Since(started))
			if time.Since(started) < service.FailsFor {
				return driver.Exit{Code: exitCritical}, nil
			}
			return driver.Exit{Code: exitOK}, nil
		}
		checker = check.New(options)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := checker.Run(ctx); err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return timeline
}

package check_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// The exit codes of the command of an exec check, as Nagios plugins define them.
const (
	exitOK       = 0
	exitWarning  = 1
	exitCritical = 2
)

// A check changes its status only after PassAfter passes, or FailAfter failures, in a row. Ran reports whether every
// check has run at least once.
func TestChecker_ChangesStatusAfterEnoughResultsInARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const initialDelay, interval = 5 * time.Second, 10 * time.Second
		var exitCode atomic.Int64
		printRunNumber := func(run int64, output io.Writer) int {
			fmt.Fprintf(output, "run %d", run)
			return int(exitCode.Load())
		}
		checker := startCheckerWithCommand(t, printRunNumber, check.Options{Checks: []model.Check{{
			Name:         "ready",
			Kind:         model.ExecCheck,
			InitialDelay: initialDelay,
			Interval:     interval,
			PassAfter:    2,
			FailAfter:    3,
		}}})
		wantProgress(t, checker, progress{Status: model.CheckUnknown, Runs: 0, StatusChanges: 0})
		if checker.Ran() {
			t.Error("Ran() = true during the initial delay, want false")
		}

		// The second pass turns the check OK.
		exitCode.Store(exitOK)
		time.Sleep(initialDelay)
		wantProgress(t, checker, progress{Status: model.CheckUnknown, Runs: 1, StatusChanges: 0})
		time.Sleep(interval)
		wantProgress(t, checker, progress{Status: model.CheckOK, Runs: 2, StatusChanges: 1})
		if !checker.Ran() {
			t.Error("Ran() = false after two runs, want true")
		}

		// Two failures update the output and the time of the result, but not its status.
		exitCode.Store(exitCritical)
		time.Sleep(2 * interval)
		wantProgress(t, checker, progress{Status: model.CheckOK, Runs: 4, StatusChanges: 1})
		if result := checker.Results()[0]; result.Output != "run 4" || !result.At.After(*result.Since) {
			t.Errorf("result = %+v, want the output of run 4, from after the last change of status", result)
		}

		// The third failure turns the check CRITICAL.
		time.Sleep(interval)
		wantProgress(t, checker, progress{Status: model.CheckCritical, Runs: 5, StatusChanges: 2})
	})
}

// A command may print something else on each run. The result has the newest output, but Options.Changed, whose calls
// StatusChanges counts, is not called for that.
func TestChecker_NewOutputIsNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval, furtherRuns = 10 * time.Second, 360
		printRunNumber := func(run int64, output io.Writer) int {
			fmt.Fprintf(output, "run %d", run)
			return exitOK
		}
		checker := startCheckerWithCommand(t, printRunNumber, check.Options{
			Checks: []model.Check{{Name: "ready", Kind: model.ExecCheck, Interval: interval}},
		})
		wantProgress(t, checker, progress{Status: model.CheckOK, Runs: 1, StatusChanges: 1}) // from UNKNOWN to OK

		time.Sleep(furtherRuns * interval)

		wantProgress(t, checker, progress{Status: model.CheckOK, Runs: 1 + furtherRuns, StatusChanges: 1})
		if got, want := checker.Results()[0].Output, fmt.Sprint("run ", 1+furtherRuns); got != want {
			t.Errorf("output = %q, want %q", got, want)
		}
	})
}

// After a restart of the agent, a check continues from its earlier result. A run that confirms the result is no change.
func TestChecker_KeepsTheResultFromBeforeARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		okSince := time.Now().Add(-time.Hour)
		pass := func(int64, io.Writer) int { return exitOK }

		checker := startCheckerWithCommand(t, pass, check.Options{
			Checks:  []model.Check{{Name: "ready", Kind: model.ExecCheck, FailAfter: 2}},
			Started: okSince,
			Before: []model.CheckResult{
				{Name: "ready", Status: model.CheckOK, Since: &okSince},
				{Name: "removed", Status: model.CheckCritical}, // of a check that no longer exists: ignored
			},
		})

		wantProgress(t, checker, progress{Status: model.CheckOK, Runs: 1, StatusChanges: 0})
		if got := checker.Results()[0].Since; !got.Equal(okSince) {
			t.Errorf("the check is OK since %s, want since %s", got, okSince)
		}
	})
}

// Each check of a service runs by itself, so one that hangs until its timeout does not delay another. Ran reports
// whether every check has finished a first run.
func TestChecker_AHangingCheckDoesNotDelayAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		hangOrPass := func(ctx context.Context, command []string, _ io.Writer) (driver.Exit, error) {
			if command[0] == "hang" {
				<-ctx.Done()
				return driver.Exit{}, ctx.Err()
			}
			return driver.Exit{Code: exitOK}, nil
		}
		checker := check.New(check.Options{
			Checks: []model.Check{
				{Name: "hanging", Kind: model.ExecCheck, Command: []string{"hang"}, Timeout: timeout},
				{Name: "passing", Kind: model.ExecCheck, Command: []string{"pass"}},
			},
			Probe: check.Probe{Exec: hangOrPass},
		})

		runInBackground(t, checker)
		wantCheckStatus(t, checker, "hanging", model.CheckUnknown)
		wantCheckStatus(t, checker, "passing", model.CheckOK)
		if checker.Ran() {
			t.Error("Ran() = true while a first run hangs, want false")
		}

		time.Sleep(timeout)
		wantCheckStatus(t, checker, "hanging", model.CheckCritical)
		if !checker.Ran() {
			t.Error("Ran() = false after the timeout, want true")
		}
	})
}

// The capacity of Options.Slots limits how many checks run at a time. The others wait for a free slot.
func TestChecker_SlotsLimitConcurrentRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 3 * time.Second
		var started atomic.Int64
		hang := func(ctx context.Context, _ []string, _ io.Writer) (driver.Exit, error) {
			started.Add(1)
			<-ctx.Done()
			return driver.Exit{}, ctx.Err()
		}
		checker := check.New(check.Options{
			Checks: []model.Check{
				{Name: "first", Kind: model.ExecCheck, Timeout: timeout},
				{Name: "second", Kind: model.ExecCheck, Timeout: timeout},
			},
			Probe: check.Probe{Exec: hang},
			Slots: make(chan struct{}, 1),
		})

		runInBackground(t, checker)
		if got := started.Load(); got != 1 {
			t.Errorf("%d commands have started with one slot, want 1", got)
		}

		synctest.Sleep(timeout)
		if got := started.Load(); got != 2 {
			t.Errorf("%d commands have started after the first has timed out, want 2", got)
		}
	})
}

// For a service without checks, Run returns without waiting for its context, and Ran, which says that every check has
// run once, is true.
func TestChecker_WithoutChecksReturnsAtOnce(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	checker := check.New(check.Options{})

	if err := checker.Run(ctx); err != nil {
		t.Fatal(err)
	}

	if ctx.Err() != nil {
		t.Error("Run has waited for the end of its context")
	}
	if !checker.Ran() {
		t.Error("Ran() = false, want true")
	}
}

// runInBackground runs a Checker until the test ends, and returns when the first runs have ended or are blocked. It
// must be called under synctest.
func runInBackground(t *testing.T, checker *check.Checker) {
	var running sync.WaitGroup
	running.Go(func() {
		if err := checker.Run(t.Context()); err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	t.Cleanup(running.Wait)
	synctest.Wait()
}

// wantCheckStatus expects the status of the check with a name, after the runs that are due.
func wantCheckStatus(t *testing.T, checker *check.Checker, name string, want model.CheckStatus) {
	t.Helper()
	synctest.Wait()
	for _, result := range checker.Results() {
		if result.Name == name && result.Status == want {
			return
		}
	}
	t.Errorf("results = %+v, want the check %s to be %s", checker.Results(), name, want)
}

// countingChecker is a running Checker that counts the runs of its command and its calls of Options.Changed.
type countingChecker struct {
	*check.Checker
	runs, statusChanges atomic.Int64
}

// fakeCommand stands in for the command of an exec check. run counts from 1.
type fakeCommand func(run int64, output io.Writer) (exitCode int)

// startCheckerWithCommand runs a Checker until the test ends. Its exec checks call command.
func startCheckerWithCommand(t *testing.T, command fakeCommand, options check.Options) *countingChecker {
	checker := &countingChecker{}
	options.Changed = func() { checker.statusChanges.Add(1) }
	options.Probe.Exec = func(_ context.Context, _ []string, output io.Writer) (driver.Exit, error) {
		return driver.Exit{Code: command(checker.runs.Add(1), output)}, nil
	}
	checker.Checker = check.New(options)
	runInBackground(t, checker.Checker)
	return checker
}

// progress is the status of a Checker's only check, and what has happened since the start.
type progress struct {
	Status              model.CheckStatus
	Runs, StatusChanges int64
}

func wantProgress(t *testing.T, checker *countingChecker, want progress) {
	t.Helper()
	synctest.Wait()
	got := progress{
		Status:        checker.Results()[0].Status,
		Runs:          checker.runs.Load(),
		StatusChanges: checker.statusChanges.Load(),
	}
	if got != want {
		t.Errorf("progress = %+v, want %+v", got, want)
	}
}

package check_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

// A TTL check is not run. It has the status that its service has reported last, and is CRITICAL after a whole interval
// without a report.
func TestChecker_TTLCheckFailsAfterAnIntervalWithoutAReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl = 30 * time.Second
		checker := check.New(check.Options{Checks: []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: ttl}}})
		runInBackground(t, checker)

		// Each report arrives just in time, and begins a new interval.
		reportStatus(t, checker, "alive", model.CheckOK)
		wantCheckStatus(t, checker, "alive", model.CheckOK)
		time.Sleep(ttl - time.Second)
		reportStatus(t, checker, "alive", model.CheckWarning)
		wantCheckStatus(t, checker, "alive", model.CheckWarning)
		time.Sleep(ttl - time.Second)
		reportStatus(t, checker, "alive", model.CheckOK)
		wantCheckStatus(t, checker, "alive", model.CheckOK)

		time.Sleep(ttl)
		wantCheckStatus(t, checker, "alive", model.CheckCritical)
		if got, want := checker.Results()[0].Output, "no status reported for 30s"; got != want {
			t.Errorf("output = %q, want %q", got, want)
		}

		reportStatus(t, checker, "alive", model.CheckOK)
		wantCheckStatus(t, checker, "alive", model.CheckOK)
	})
}

// The output of a report is stored as text, so a NUL in it is replaced.
func TestChecker_ReportStoresItsOutputAsText(t *testing.T) {
	checker := check.New(check.Options{Checks: []model.Check{{Name: "alive", Kind: model.TTLCheck}}})

	if err := checker.Report("alive", model.CheckOK, "done\x00"); err != nil {
		t.Fatal(err)
	}

	if got, want := checker.Results()[0].Output, "done\uFFFD"; got != want {
		t.Errorf("output = %q, want %q", got, want)
	}
}

// A service can report only a known status, and only for one of its TTL checks.
func TestChecker_ReportRefusesOtherChecksAndUnknownStatuses(t *testing.T) {
	checker := check.New(check.Options{Checks: []model.Check{
		{Name: "alive", Kind: model.TTLCheck},
		{Name: "script", Kind: model.ExecCheck},
	}})
	for _, test := range []struct {
		name     string
		check    string
		status   model.CheckStatus
		wantCode model.Code
	}{
		{name: "an exec check", check: "script", status: model.CheckOK, wantCode: model.NotFound},
		{name: "an unknown check", check: "missing", status: model.CheckOK, wantCode: model.NotFound},
		{name: "an unknown status", check: "alive", status: "FINE", wantCode: model.Invalid},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := checker.Report(test.check, test.status, "")

			if model.CodeOf(err) != test.wantCode {
				t.Errorf("error = %v, want %s", err, test.wantCode)
			}
		})
	}
}

// A service must report to its TTL check once in each interval, and those reports pass through the server. If a TTL
// expires while the server is unreachable, the interval begins again when the server is back. That happens only once
// for each report, so that a bad connection can't hide a dead service.
func TestChecker_ExtendsATTLOnceForEachReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl, serverOutage = 10 * time.Second, time.Minute
		checker := check.New(check.Options{
			Checks: []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: ttl}},
			// The Checker calls AwaitReports at each expiry, to learn since when reports can arrive.
			AwaitReports: func(context.Context) time.Time { // every expiry finds the server unreachable
				time.Sleep(serverOutage)
				return time.Now()
			},
		})
		runInBackground(t, checker)
		// The TTL expires, and an outage follows, which extends it. It expires again, and fails after the next outage.
		const failsAfter = 2 * (ttl + serverOutage)

		for range 2 { // the second report earns a new extension
			reportStatus(t, checker, "alive", model.CheckOK)

			time.Sleep(failsAfter - time.Second)
			wantCheckStatus(t, checker, "alive", model.CheckOK)
			time.Sleep(2 * time.Second)
			wantCheckStatus(t, checker, "alive", model.CheckCritical)
		}
	})
}

// reportStatus reports for a TTL check as its service would, and expects no error.
func reportStatus(t *testing.T, checker *check.Checker, name string, status model.CheckStatus) {
	t.Helper()
	if err := checker.Report(name, status, ""); err != nil {
		t.Fatalf("report %s for %s: %v", status, name, err)
	}
}

package check_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

// An update of a service replaces its Checker. Continue keeps the result of a check only if the check still tests the
// same thing. Otherwise the check is UNKNOWN again.
func TestContinue_KeepsOnlyResultsOfUnchangedChecks(t *testing.T) {
	const oldPort, newPort = 80, 81
	frontPage := model.Check{Name: "http", Kind: model.HTTPCheck}
	otherPath := model.Check{Name: "http", Kind: model.HTTPCheck, Path: "/other"}
	withOwnPort := model.Check{Name: "http", Kind: model.HTTPCheck, Port: 9100}
	for _, test := range []struct {
		name                    string
		checkBefore, checkAfter model.Check
		servicePortAfter        int
		wantStatus              model.CheckStatus
	}{
		{
			name:             "nothing changes",
			checkBefore:      frontPage,
			checkAfter:       frontPage,
			servicePortAfter: oldPort,
			wantStatus:       model.CheckOK,
		},
		{
			name:             "the path changes",
			checkBefore:      frontPage,
			checkAfter:       otherPath,
			servicePortAfter: oldPort,
			wantStatus:       model.CheckUnknown,
		},
		{
			name:             "the port of the service changes",
			checkBefore:      frontPage,
			checkAfter:       frontPage,
			servicePortAfter: newPort,
			wantStatus:       model.CheckUnknown,
		},
		{
			name:             "the port of the service changes, but the check has its own",
			checkBefore:      withOwnPort,
			checkAfter:       withOwnPort,
			servicePortAfter: newPort,
			wantStatus:       model.CheckOK,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			previous := check.New(check.Options{
				Checks: []model.Check{test.checkBefore},
				Probe:  check.Probe{Port: oldPort},
				Before: []model.CheckResult{{Name: "http", Status: model.CheckOK}}, // the result to keep or drop
			})
			next := check.New(check.Options{
				Checks: []model.Check{test.checkAfter},
				Probe:  check.Probe{Port: test.servicePortAfter},
			})

			next.Continue(previous)

			if got := next.Results()[0].Status; got != test.wantStatus {
				t.Errorf("status = %s, want %s", got, test.wantStatus)
			}
		})
	}
}

// An update of a service replaces its Checker, and Continue tells the new one that the service already runs. So after a
// change of the port, the check runs at once, without its initial delay, and the first failure counts.
func TestContinue_ChecksANewPortAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const oldPort, newPort = 80, 81
		checks := []model.Check{{Name: "tcp", Kind: model.TCPCheck, Interval: time.Hour, InitialDelay: time.Minute}}
		previous := check.New(check.Options{
			Checks: checks,
			Probe:  check.Probe{Port: oldPort},
			Before: []model.CheckResult{{Name: "tcp", Status: model.CheckOK, At: new(time.Now())}},
		})
		refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		next := check.New(check.Options{Checks: checks, Probe: check.Probe{Port: newPort, Dial: refuse}})

		next.Continue(previous)
		runInBackground(t, next)

		wantCheckStatus(t, next, "tcp", model.CheckCritical) // although no time has passed
	})
}

package check_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

// A check reads the secret of its header before each run. While the secret is missing, the check does not run, and
// keeps its status.
func TestChecker_ReadsItsSecretBeforeEachRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 10 * time.Second
		var secret atomic.Pointer[string] // nil: the secret is missing
		checker := check.New(check.Options{
			Checks: []model.Check{{
				Name:     "login",
				Kind:     model.HTTPCheck,
				Interval: interval,
				Headers:  []model.CheckHeader{{Name: "Authorization", Secret: "password"}},
			}},
			Secret: func(context.Context, string) (string, error) {
				if value := secret.Load(); value != nil {
					return *value, nil
				}
				return "", errors.New("it is not set")
			},
			Run: func(_ context.Context, request model.Check) check.Outcome {
				if request.Headers[0].Value == "right" {
					return check.Outcome{Status: model.CheckOK}
				}
				return check.Outcome{Status: model.CheckCritical}
			},
		})
		runInBackground(t, checker)

		// The secret is missing from the start, so the check keeps its first status.
		time.Sleep(2 * interval)
		wantCheckStatus(t, checker, "login", model.CheckUnknown)

		secret.Store(new("right"))
		time.Sleep(2 * interval)
		wantCheckStatus(t, checker, "login", model.CheckOK)

		// A run without the secret would fail, so OK shows that the check has not run.
		secret.Store(nil)
		time.Sleep(2 * interval)
		wantCheckStatus(t, checker, "login", model.CheckOK)

		secret.Store(new("wrong"))
		time.Sleep(2 * interval)
		wantCheckStatus(t, checker, "login", model.CheckCritical)
	})
}

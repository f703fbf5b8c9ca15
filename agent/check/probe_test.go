package check_test

import (
	"context"
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// One run makes up to Tries attempts, and ends with the first that passes.
func TestProbe_TriesUntilAnAttemptPasses(t *testing.T) {
	for _, test := range []struct {
		name         string
		tries        int
		wantAttempts int
		wantStatus   model.CheckStatus
	}{
		{name: "a single try", tries: 1, wantAttempts: 1, wantStatus: model.CheckCritical},
		{name: "too few tries", tries: 2, wantAttempts: 2, wantStatus: model.CheckCritical},
		{name: "more tries than needed", tries: 5, wantAttempts: 3, wantStatus: model.CheckOK},
	} {
		t.Run(test.name, func(t *testing.T) {
			attempts := 0
			passThirdAttempt := func(context.Context, []string, io.Writer) (driver.Exit, error) {
				attempts++
				if attempts == 3 {
					return driver.Exit{Code: exitOK}, nil
				}
				return driver.Exit{Code: exitCritical}, nil
			}
			probe := check.Probe{Exec: passThirdAttempt}
			withTries := model.Check{Kind: model.ExecCheck, Tries: test.tries, Pause: time.Millisecond}

			outcome := probe.Run(t.Context(), withTries)

			if outcome.Status != test.wantStatus || attempts != test.wantAttempts {
				t.Errorf("%s after %d attempts, want %s after %d",
					outcome.Status, attempts, test.wantStatus, test.wantAttempts)
			}
		})
	}
}

// A run that its caller cancels says nothing about the service, however many tries are left.
func TestProbe_ACancelledRunIsUnknown(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cancelWhileRunning := func(context.Context, []string, io.Writer) (driver.Exit, error) {
		cancel()
		return driver.Exit{}, ctx.Err()
	}
	probe := check.Probe{Exec: cancelWhileRunning}

	outcome := probe.Run(ctx, model.Check{Kind: model.ExecCheck, Tries: 9})

	if ctx.Err() == nil {
		t.Fatal("the command has not run")
	}
	if outcome.Status != model.CheckUnknown {
		t.Errorf("outcome = %+v, want UNKNOWN", outcome)
	}
}

// The service itself reports the status of a TTL check, so a Probe has nothing to run.
func TestProbe_CannotRunATTLCheck(t *testing.T) {
	var probe check.Probe

	outcome := probe.Run(t.Context(), model.Check{Kind: model.TTLCheck})

	if outcome.Status != model.CheckUnknown {
		t.Errorf("outcome = %+v, want UNKNOWN", outcome)
	}
}

// probeFor returns a Probe for the service at an address such as 127.0.0.1:8080.
func probeFor(address string) *check.Probe {
	parsed := netip.MustParseAddrPort(address)
	return &check.Probe{Addr: parsed.Addr(), Port: int(parsed.Port())}
}

// expectedOutcome describes an Outcome. An empty text matches any output.
type expectedOutcome struct {
	Status                       model.CheckStatus
	OutputPrefix, OutputContains string
}

// wantOutcome also expects what holds for every outcome: its output is valid UTF-8 of a limited length.
func wantOutcome(t *testing.T, got check.Outcome, want expectedOutcome) {
	t.Helper()
	hasOutput := strings.HasPrefix(got.Output, want.OutputPrefix) && strings.Contains(got.Output, want.OutputContains)
	if got.Status != want.Status || !hasOutput {
		t.Errorf("outcome = %s with the output %q, want %+v", got.Status, got.Output, want)
	}
	if !utf8.ValidString(got.Output) || len(got.Output) > model.MaxOutputBytes {
		t.Errorf("output = %q, want at most %d bytes of valid UTF-8", got.Output, model.MaxOutputBytes)
	}
}

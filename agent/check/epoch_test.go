package check_test

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

// The checks of a node should run together, so that the agent wakes seldom. After its second pass, a check therefore
// shortens one pause, and from then on runs at multiples of its interval after Options.Epoch.
func TestChecker_AlignsPassingChecksWithTheEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		epoch := time.Now()
		var runsAt []time.Duration
		acceptAndRecord := func(context.Context, string, string) (net.Conn, error) {
			runsAt = append(runsAt, time.Since(epoch))
			conn, _ := net.Pipe()
			return conn, nil
		}
		checker := check.New(check.Options{
			Checks: []model.Check{{
				Name:         "tcp",
				Kind:         model.TCPCheck,
				InitialDelay: 3 * time.Second,
				Interval:     10 * time.Second,
			}},
			Probe: check.Probe{Port: 80, Dial: acceptAndRecord},
			Epoch: epoch,
		})

		ctx, cancel := context.WithTimeout(t.Context(), 35*time.Second)
		defer cancel()
		if err := checker.Run(ctx); err != nil {
			t.Fatal(err)
		}

		// The first run follows the initial delay, and the second an interval. The next pause is cut to 7 s.
		want := []time.Duration{3 * time.Second, 13 * time.Second, 20 * time.Second, 30 * time.Second}
		if !slices.Equal(runsAt, want) {
			t.Errorf("the check ran at %v after the epoch, want %v", runsAt, want)
		}
	})
}

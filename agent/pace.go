package agent

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/agent/internal/loop"
)

// Programs can register services and report their checks hundreds of times a second, and each fetch or report handles
// all services of the changed instances. Pauses let one call carry many of these changes.
const (
	gapPerService = 2 * time.Millisecond
	longestGap    = 100 * time.Millisecond
	// burstAllowance is the sum of the gaps that are skipped after a quiet time, so a single change never waits.
	burstAllowance = 3 * longestGap
)

// rateLimited returns call with a limit on its rate, for use by one goroutine. A node without registered services has
// none. awaited ends a pause.
func (a *Agent) rateLimited(call func(context.Context) error, awaited loop.Signal) func(context.Context) error {
	var busyUntil time.Time
	return func(ctx context.Context) error {
		if now := time.Now(); busyUntil.Before(now) {
			busyUntil = now
		}
		if err := call(ctx); err != nil {
			return err
		}
		busyUntil = busyUntil.Add(min(time.Duration(a.countRegisteredServices())*gapPerService, longestGap))
		if pause := time.Until(busyUntil) - burstAllowance; pause > 0 {
			awaited.Sleep(ctx, pause)
			busyUntil = time.Now().Add(burstAllowance) // the rest of an ended pause is not added to the next one
		}
		return nil
	}
}

// endPauses lets the next fetch and the next report begin at once, because a program waits for the answer to its own
// status report. Many such programs still share calls: those that arrive during one call are all served by the next.
func (a *Agent) endPauses() {
	a.fetchAwaited.Raise()
	a.reportAwaited.Raise()
}

func (a *Agent) countRegisteredServices() (count int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state.desired == nil {
		return 0
	}
	for _, instance := range a.state.desired.Instances {
		for _, service := range instance.Services {
			if service.Announced {
				count++
			}
		}
	}
	return count
}

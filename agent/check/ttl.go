package check

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
)

// await records a failure for each interval without a report. The first interval begins at since. If reports could not
// arrive in between, it begins again when they can, but only once for each report.
func (c *Checker) await(ctx context.Context, s *state, since time.Time) {
	isExtended := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.reported:
			since, isExtended = time.Now(), false
			continue
		case <-time.After(s.check.Interval - time.Since(since)):
		}
		reachable := c.awaitReports(ctx, s)
		switch {
		case ctx.Err() != nil, len(s.reported) > 0:
		case reachable.After(since) && !isExtended:
			since, isExtended = reachable, true
		default:
			c.note(s, Outcome{model.CheckCritical, fmt.Sprintf("no status reported for %s", s.check.Interval)})
			since = time.Now()
		}
	}
}

// awaitReports calls Options.AwaitReports, unless the check has failed already.
func (c *Checker) awaitReports(ctx context.Context, s *state) time.Time {
	c.mu.Lock()
	hasFailed := s.result.Status == model.CheckCritical
	c.mu.Unlock()
	if hasFailed || c.o.AwaitReports == nil {
		return time.Time{}
	}
	return c.o.AwaitReports(ctx)
}

package check

import (
	"time"

	"github.com/muster-cloud/muster/model"
)

const (
	// stuckRuns is the number of CRITICAL results in a row after which a check is stuck. The first is the result that
	// changed its status.
	stuckRuns = 3
	// startTime is the time after its initial delay in which a check that has never passed is not stuck.
	startTime = time.Minute
)

// stuckCounter detects a check that stays CRITICAL.
type stuckCounter struct {
	starting time.Time // until then the service may still be starting; zero: it has started
	runs     int
}

// observe records a result and the status that the check has after it. It reports whether the check is stuck.
func (c *stuckCounter) observe(result, status model.CheckStatus, now time.Time) bool {
	if result == model.CheckOK {
		c.starting = time.Time{}
	}
	if result != model.CheckCritical || status != model.CheckCritical {
		c.runs = 0
		return false
	}
	c.runs++
	return c.runs >= stuckRuns && !now.Before(c.starting)
}

package loop

import (
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

const firstPause = 500 * time.Millisecond

// NewPauses returns the pauses between attempts to reach the server. They vary by random; nil: math/rand/v2's. Callers
// limit each pause themselves, mostly to the interval of heartbeats, which the server can change.
func NewPauses(random func() float64) *delay.Backoff {
	return &delay.Backoff{First: firstPause, Max: time.Hour, Jitter: 0.5, Random: random}
}

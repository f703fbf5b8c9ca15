package agent

import (
	"math/rand/v2"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// pauses are the pauses between attempts: growing, jittered and limited.
type pauses struct {
	backoff backoff.ExponentialBackOff
	random  func() float64
}

const firstPause = 500 * time.Millisecond

func (a *Agent) newPauses() *pauses { return newPauses(a.options.Random) }

// newPauses returns pauses that vary by random; nil: math/rand/v2's.
func newPauses(random func() float64) *pauses {
	if random == nil {
		random = rand.Float64
	}
	retry := &pauses{
		random:  random,
		backoff: backoff.ExponentialBackOff{InitialInterval: firstPause, Multiplier: 2, MaxInterval: time.Hour},
	}
	retry.backoff.Reset()
	return retry
}

// next returns the next pause: 0.5 to 1.5 times the value of the exponential backoff, but at most limit.
func (p *pauses) next(limit time.Duration) time.Duration {
	return min(time.Duration(float64(p.backoff.NextBackOff())*(0.5+p.random())), limit)
}

func (p *pauses) reset() { p.backoff.Reset() }

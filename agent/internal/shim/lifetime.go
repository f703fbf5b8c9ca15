package shim

import "time"

// Lifetime limits how long a machine runs. Unlike a lease, nobody renews it, and the grace comes after its end.
type Lifetime struct {
	End   time.Duration // a BootTime; 0: no limit
	Grace time.Duration // from the stop signal to the kill
}

// keepLifetime stops a machine at the end of its lifetime. stop returns whether that end has come.
func keepLifetime(p Plan) (stop func() (isOver bool)) {
	if p.Lifetime.End == 0 {
		return func() bool { return false }
	}
	return enforceUntilStopped(func(clock alarm) bool {
		if !clock.await(p.Lifetime.End) {
			return false
		}
		endMachine(p, clock, BootTime()+p.Lifetime.Grace)
		return true
	})
}

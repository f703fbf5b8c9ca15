package e2e_test

import (
	"flag"
	"time"
)

// idleMachine is the flag with which `make proof ONLY=latency` runs tests.
const idleMachine = "idle"

// timeLimit returns the promised time on an idle machine, and ten times as much on one that may do other work.
func timeLimit(promised time.Duration) time.Duration {
	if flag.Lookup(idleMachine).Value.String() == "true" {
		return promised
	}
	return 10 * promised
}

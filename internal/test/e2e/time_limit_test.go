package e2e_test

import (
	"flag"
	"time"
)

// idleMachine is the flag with which `make proof ONLY=latency` runs tests.
const idleMachine = "idle"

// timeLimit returns the promised time on an idle machine, and the limit of all waits on one that does other work.
func timeLimit(promised time.Duration) time.Duration {
	if flag.Lookup(idleMachine).Value.String() == "true" {
		return promised
	}
	return max(10*promised, waitLimit)
}

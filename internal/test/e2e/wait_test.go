package e2e_test

import (
	"testing"
	"time"
)

// waitLimit is ample on a machine that runs many tests at once.
const waitLimit = 2 * time.Minute

// poll reports whether a condition comes true within waitLimit. The pauses grow with the time that the condition takes,
// so that a condition which starts a program leaves the processors to the work that it waits for.
func poll(holds func() bool) bool {
	for deadline := time.Now().Add(waitLimit); time.Now().Before(deadline); {
		began := time.Now()
		if holds() {
			return true
		}
		time.Sleep(min(20*time.Millisecond+5*time.Since(began), 500*time.Millisecond))
	}
	return false
}

// until waits for a condition, and ends the test if it does not come true.
func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !poll(holds) {
		t.Fatalf("not within %s: %s", waitLimit, what)
	}
}

// Package wait lets a test with real processes wait for a condition.
package wait

import (
	"testing"
	"time"
)

// Limit is ample on a machine that runs many tests at once.
const Limit = 2 * time.Minute

// Poll reports whether a condition comes true within Limit. The pauses grow with the time that the condition takes,
// so that a condition which starts a program leaves the processors to the work that it waits for.
func Poll(holds func() bool) bool {
	for deadline := time.Now().Add(Limit); time.Now().Before(deadline); {
		began := time.Now()
		if holds() {
			return true
		}
		time.Sleep(min(20*time.Millisecond+5*time.Since(began), 500*time.Millisecond))
	}
	return false
}

// Until waits for a condition, and ends the test if it does not come true.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	if !Poll(holds) {
		t.Fatalf("not within %s: %s", Limit, what)
	}
}

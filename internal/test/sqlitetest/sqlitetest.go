// Package sqlitetest lets tests use SQLite in a bubble of testing/synctest.
package sqlitetest

import (
	"testing"
	"time"
)

// interruptInterval is how long go-sqlite3 sleeps after it has interrupted a query.
const interruptInterval = 10 * time.Millisecond

// AwaitInterrupts makes the end of a test wait for the goroutines with which go-sqlite3 interrupts canceled queries.
// Closing the database doesn't wait for them. A bubble's clock stops when its test ends, so a goroutine that still
// sleeps would fail the test as a deadlock. Call it before you register the cleanup that closes the database.
func AwaitInterrupts(t testing.TB) {
	t.Cleanup(func() { time.Sleep(interruptInterval) })
}

// Package natsidle quiets two timers of nats-server that wake an idle process and have no setting (decision 0101).
package natsidle

import (
	"sync/atomic"
	"time"
	_ "unsafe" // for go:linkname

	_ "github.com/nats-io/nats-server/v2/server/ats" // has the variables

	"github.com/muster-cloud/muster/internal/delay"
)

// users counts the stores that use the clock. The first one starts the ticker, and the last one stops it.
//
//go:linkname users github.com/nats-io/nats-server/v2/server/ats.refs
var users atomic.Int64

//go:linkname unixNanos github.com/nats-io/nats-server/v2/server/ats.utime
var unixNanos atomic.Int64

// SlowClock makes the cached clock by which JetStream expires buffers and old messages advance once a second instead
// of ten times, until the process ends. It has no effect once a NATS server runs.
func SlowClock() {
	if users.CompareAndSwap(0, 1) { // no store is the first or the last one any more
		advance()
	}
}

func advance() {
	unixNanos.Store(time.Now().UnixNano())
	time.AfterFunc(delay.Aligned(time.Second), advance)
}

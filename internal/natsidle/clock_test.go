package natsidle_test

import (
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server/ats"

	"github.com/muster-cloud/muster/internal/natsidle"
)

func tickerRuns() bool {
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 2)
	return strings.Contains(stacks.String(), "server/ats.")
}

// It fails when a new nats-server keeps its clock in another way.
func TestSlowClock_AdvancesTheClockWithoutTheTicker(t *testing.T) {
	natsidle.SlowClock()
	for range 2 { // a stream is deleted and created again
		began := time.Now()
		ats.Register()
		if tickerRuns() {
			t.Error("nats-server has started its ticker")
		}
		for ats.AccessTime() <= began.UnixNano() {
			if time.Since(began) > time.Minute {
				t.Fatal("the clock stands still")
			}
			time.Sleep(10 * time.Millisecond)
		}
		if at := time.Unix(0, ats.AccessTime()); at.After(time.Now()) {
			t.Errorf("the clock is ahead, at %s", at)
		}
		ats.Unregister()
	}
}

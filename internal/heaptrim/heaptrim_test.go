package heaptrim_test

import (
	"runtime"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/heaptrim"
)

func read(name string) uint64 {
	samples := []metrics.Sample{{Name: name}}
	metrics.Read(samples)
	return samples[0].Value.Uint64()
}

func TestRun_ReleasesABurstAndThenRests(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	defer runtime.KeepAlive(make([]byte, 20<<20))
	runtime.GC()
	synctest.Test(t, func(t *testing.T) {
		go heaptrim.Run(t.Context())
		time.Sleep(time.Hour + time.Second/2)
		last := make(chan []byte, 1)
		for range 4 {
			last <- make([]byte, 16<<20)
			<-last
		}
		for _, want := range []uint64{100, 25} {
			time.Sleep(time.Second)
			if got := read("/gc/gogc:percent"); got != want {
				t.Errorf("GOGC is %d, want %d", got, want)
			}
		}
		if kept := read("/memory/classes/heap/objects:bytes") + read("/memory/classes/heap/free:bytes"); kept > 32<<20 {
			t.Errorf("the heap keeps %d bytes", kept)
		}
		time.Sleep(time.Minute)
		before := read("/gc/cycles/forced:gc-cycles")
		time.Sleep(time.Hour)
		if n := read("/gc/cycles/forced:gc-cycles") - before; n != 0 {
			t.Errorf("%d forced collections in an idle hour", n)
		}
		for range 60 {
			last <- make([]byte, 256<<10)
			<-last
			time.Sleep(time.Second)
		}
		if got := read("/gc/gogc:percent"); got != 100 {
			t.Errorf("with steady garbage, GOGC is %d", got)
		}
	})
}

func TestRun_LeavesTheOperatorsSettings(t *testing.T) {
	t.Setenv("GOGC", "200")
	synctest.Test(t, func(t *testing.T) {
		before := read("/gc/gogc:percent")
		go heaptrim.Run(t.Context())
		time.Sleep(time.Minute)
		if got := read("/gc/gogc:percent"); got != before {
			t.Errorf("GOGC went from %d to %d", before, got)
		}
	})
}

package shim

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/smallheap"
)

// KeepLease ends a machine unless its lease is renewed in time. It asks it to stop when an eleventh of the lease is
// left, and kills it at the end. stop returns whether the lease has expired.
func KeepLease(p Plan) (stop func() (expired bool)) {
	if p.Lease == 0 {
		return func() bool { return false }
	}
	return enforceUntilStopped(func(clock alarm) bool { return enforceLease(p, clock) })
}

// enforceUntilStopped runs enforce in the background. stop cancels its alarm, and returns its result.
func enforceUntilStopped(enforce func(alarm) bool) (stop func() (expired bool)) {
	clock := openAlarm()
	expired := false
	var enforcing sync.WaitGroup
	enforcing.Go(func() { expired = enforce(clock) })
	return func() bool {
		clock.cancel()
		enforcing.Wait()
		clock.close()
		return expired
	}
}

func enforceLease(p Plan, clock alarm) (expired bool) {
	grace := p.Lease / 11
	end, _ := p.LeaseEnd.Read()
	for heap := new(smallheap.Trimmer); BootTime() < end-grace; heap.Trim() {
		if !clock.await(end - grace) {
			return false
		}
		end, _ = p.LeaseEnd.Read()
	}
	endMachine(p, clock, end)
	return true
}

// endMachine asks a machine to stop, and kills it at a BootTime. It returns when the alarm is cancelled.
func endMachine(p Plan, clock alarm, killAt time.Duration) {
	defer runUntilStopped(func(quit <-chan struct{}) { askToEnd(p, quit) })() // reads the disk, which may hang
	for ; clock.await(killAt); killAt = BootTime() + 100*time.Millisecond {
		_ = p.Group.Kill() // the next round retries
	}
}

// askToEnd sends the stop signals of a machine's services, and stops the machine when these have ended.
func askToEnd(p Plan, quit <-chan struct{}) {
	var services []Process
	dir, prefix := filepath.Split(p.Services)
	entries, _ := os.ReadDir(dir) // without them, the services are killed
	for _, entry := range entries {
		var state struct {
			Main       Process
			StopSignal unix.Signal
		}
		if strings.HasPrefix(entry.Name(), prefix) && Dir(dir+entry.Name()).read("state.json", &state) == nil {
			_ = state.Main.Signal(cmp.Or(state.StopSignal, unix.SIGTERM))
			services = append(services, state.Main)
		}
	}
	for slices.ContainsFunc(services, Process.Alive) {
		if !sleep(10*time.Millisecond, quit) {
			return
		}
	}
	_, _ = Terminate(p.Leader, p.StopSignal)
}

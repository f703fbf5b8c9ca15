package nspawn_test

import (
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
)

// TestProcess_StopOutlastsItsSupervisor kills the supervisor while a stop waits for the process. The stop must go on
// waiting, and leave the process its grace period.
func TestProcess_StopOutlastsItsSupervisor(t *testing.T) {
	h := newHost(t)
	d := h.open()
	m := run(t, d, h.spec("a", "sleep 600"))
	spec := processSpec(m.Spec.Machine,
		"trap 'echo asked' TERM; trap 'echo done; exit' USR1; echo ready; while :; do sleep 0.05; done")
	started := startProcess(t, d, spec)
	until := func(what string, ok func() bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("waited in vain for %s", what)
			}
		}
	}
	until("the start", func() bool { return strings.Contains(logged(t, d, spec.ProcessRef), "ready") })

	var stopping sync.WaitGroup
	t.Cleanup(stopping.Wait)
	stopping.Go(func() {
		p, err := d.StopProcess(t.Context(), spec.ProcessRef, driver.Stop{Grace: 2 * time.Minute})
		if err != nil || p.State != driver.Exited || p.Reason != "stopped" || !strings.HasSuffix(p.Output, "done\n") {
			t.Errorf("stopped: %+v, %v", p, err)
		}
	})
	until("the signal", func() bool { return strings.Contains(logged(t, d, spec.ProcessRef), "asked") })
	old := attendantOf(t, h, spec.ProcessRef)
	kill(t, old)
	until("a new supervisor", func() bool { return attendantOf(t, h, spec.ProcessRef) != old })
	if err := syscall.Kill(started.PID, syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	stopping.Wait()
	remove(t, d)
}

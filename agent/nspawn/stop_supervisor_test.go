package nspawn_test

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
)

func TestStop_OutlastsTheSupervisor(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("a", "trap 'touch /asked; sleep 2; exit 0' TERM; touch /ready; while :; do sleep 0.1; done")
	root := fmt.Sprintf("/proc/%d/root", run(t, d, spec).PID)
	appears := func(name string) {
		for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
			if _, err := os.Stat(filepath.Join(root, name)); err == nil {
				return
			}
		}
		t.Errorf("the payload did not create /%s", name)
	}
	appears("ready")
	supervisor := pid(t, h, spec.Machine, "supervisor")
	var stopping sync.WaitGroup
	stopping.Go(func() {
		if m, err := d.Stop(t.Context(), spec.Machine, time.Minute); err != nil || m.State != driver.Exited {
			t.Errorf("stopped as %s, %v", m.State, err)
		}
	})
	appears("asked")
	kill(t, supervisor)
	stopping.Wait()
	remove(t, d)
}

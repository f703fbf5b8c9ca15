package nspawn_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

func TestLimits_MemoryOfAllMachines(t *testing.T) {
	h := newHost(t)
	d := nspawn.New(nspawn.Options{StateDir: h.state, CgroupPrefix: h.prefix + "pool", Launcher: testLauncher()})
	d.LimitTotalMemory(t.Context(), 160, 4096)
	for limit, want := range map[int]string{96: model.ReasonOutOfMemory, 1024: model.ReasonNodeOutOfMemory} {
		machine := h.spec(fmt.Sprint("m", limit), "sleep 600")
		machine.CPUPercent, machine.MemoryMB = 200, limit
		spec := processSpec(run(t, d, machine).Spec.Machine, "exec dd if=/dev/zero of=/dev/null bs=400M count=1")
		startProcess(t, d, spec)
		if p := awaitProcess(t, d, spec.ProcessRef, ended); p.Reason != want {
			t.Errorf("with a limit of %d MiB it ended with %q, want %q", limit, p.Reason, want)
		}
		remove(t, d)
	}
}

func TestStats_ATmpfsIsNoPageCache(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("m", "for f in /file /dev/shm/file; do dd if=/dev/zero of=$f bs=1M count=30; done; echo ready; sleep 600")
	spec.CPUPercent = 200
	run(t, d, spec)
	await(t, d, spec.Machine, func(driver.Status) bool { // the kernel updates its statistics late
		all, _ := d.Stats(t.Context())
		u := all[spec.Machine]
		return strings.Contains(h.console(spec.Machine), "ready") && u.Cache > 20<<20 && u.Memory-u.Cache > 25<<20
	})
	remove(t, d)
}

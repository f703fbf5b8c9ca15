package nspawn_test

import (
	"fmt"
	"testing"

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

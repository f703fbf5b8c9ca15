package nspawn_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

func TestLimits_UsedUpProcessesAreAProblem(t *testing.T) {
	h := newHost(t)
	d := nspawn.New(nspawn.Options{StateDir: h.state, CgroupPrefix: h.prefix + "group", Launcher: testLauncher(), Processes: 100})
	run(t, d, h.spec("calm", "sleep 600"))
	spec := h.spec("a", "(sleep 1; while :; do sleep 600 & done); exec sleep 600")
	spec.Instance, spec.CPUPercent = "i-7", 200
	run(t, d, spec)
	var found []model.NodeConditionInput
	for deadline := time.Now().Add(grace); len(found) == 0 && time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		found = d.Problems(t.Context())
	}
	if codes(found) != model.OutOfProcesses || found[0].Object != "i-7" {
		t.Fatalf("found %+v", found)
	}
	var output strings.Builder
	command := []string{"/bin/sh", "-c", "while :; do sleep 600 & done"}
	exit, err := d.Exec(t.Context(), driver.ExecSpec{Machine: spec.Machine, Command: command}, driver.Streams{Stderr: &output})
	if said := fmt.Sprint(exit, err, &output); !strings.Contains(said, "limit of 100 processes") {
		t.Errorf("exec says %q", said)
	}
	remove(t, d)
}

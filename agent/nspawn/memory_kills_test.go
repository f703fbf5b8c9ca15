package nspawn_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// TestMemoryKills has a worker killed for memory in an instance, and one in a service, which both run on.
func TestMemoryKills(t *testing.T) {
	h := newHost(t)
	d := h.open()
	run(t, d, h.spec("calm", "sleep 60"))
	spec := h.spec("a", "dd if=/dev/zero of=/dev/null bs=200M count=1; sleep 60")
	spec.Instance, spec.CPUPercent = "i-7", 200
	run(t, d, spec)
	other := h.spec("b", "sleep 60")
	other.Instance, other.CPUPercent = "i-8", 200
	run(t, d, other)
	service := driver.ProcessSpec{
		ProcessRef: driver.ProcessRef{Machine: other.Machine, Name: "svc-3"},
		Command:    []string{"/bin/sh", "-c", "dd if=/dev/zero of=/dev/null bs=200M count=1; sleep 60"},
	}
	if _, err := d.StartProcess(t.Context(), service); err != nil {
		t.Fatal(err)
	}
	var found []model.NodeConditionInput
	for deadline := time.Now().Add(grace); len(found) < 2 && time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		found = d.Problems(t.Context())
	}
	var about []string
	for _, c := range found {
		about = append(about, c.Code+" "+c.Object)
		if !strings.Contains(c.Message, "limit of 128 MiB") {
			t.Errorf("it says %q, want the limit", c.Message)
		}
	}
	if slices.Sort(about); !slices.Equal(about, []string{"OUT_OF_MEMORY i-7", "OUT_OF_MEMORY svc-3"}) {
		t.Errorf("found %q", about)
	}
	remove(t, d)
	if found := d.Problems(t.Context()); len(found) != 0 {
		t.Errorf("without them there is %+v", found)
	}
}

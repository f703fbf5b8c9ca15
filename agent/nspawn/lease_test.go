package nspawn_test

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

func renewLease(t *testing.T, d *nspawn.Driver, machine string, from time.Duration) (end time.Duration) {
	t.Helper()
	end = d.LeaseClock() + from
	if err := d.RenewLeases(t.Context(), map[string]time.Duration{machine: end}); err != nil {
		t.Fatal(err)
	}
	return end
}

func TestLease_AServiceGetsItsStopSignalFirst(t *testing.T) {
	h := newHost(t)
	d := h.open()
	defer remove(t, d)
	spec := h.spec("leased", "sleep 1000")
	spec.Lease = 11 * time.Minute // so the signal comes a minute before the end
	renewLease(t, d, spec.Machine, time.Minute+5*time.Second)
	run(t, d, spec)
	ref := driver.ProcessRef{Machine: spec.Machine, Name: "svc-1"}
	script := "trap 'sleep 0.2; echo goodbye; exit' USR1; sleep 1000 & wait"
	if _, err := d.StartProcess(t.Context(), driver.ProcessSpec{ProcessRef: ref, Command: []string{"sh", "-c", script}, StopSignal: "SIGUSR1"}); err != nil {
		t.Fatal(err)
	}
	if m := await(t, d, spec.Machine, exited); m.Reason != model.LeaseExpired {
		t.Errorf("it has ended as %+v", m)
	}
	if log, err := d.ReadProcessLog(t.Context(), ref, driver.LogRead{Limit: 100}); !strings.Contains(string(log.Data), "goodbye") {
		t.Errorf("the service has printed %q: %v", log.Data, err)
	}
}

// The agent of a host that thaws can reach the server before the supervisor looks at the clock.
func TestLease_IsNotRenewedAfterItsEnd(t *testing.T) {
	h := newHost(t)
	d := h.open()
	defer remove(t, d)
	spec := h.spec("frozen", "trap '' TERM; sleep 1000")
	spec.Lease = time.Second
	end := renewLease(t, d, spec.Machine, 5*time.Second)
	run(t, d, spec)
	supervisor := pid(t, h, spec.Machine, "supervisor")
	_ = syscall.Kill(supervisor, syscall.SIGSTOP)
	await(t, d, spec.Machine, func(driver.Status) bool { return d.LeaseClock() > end })
	renewLease(t, d, spec.Machine, time.Hour)
	_ = syscall.Kill(supervisor, syscall.SIGCONT)
	if m := await(t, d, spec.Machine, exited); m.Reason != model.LeaseExpired {
		t.Errorf("it has ended as %+v", m)
	}
}

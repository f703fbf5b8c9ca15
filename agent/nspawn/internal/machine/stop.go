package machine

import (
	"context"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/model"
)

// Poll calls fn until it returns true or an error, or ctx ends.
func Poll(ctx context.Context, fn func() (bool, error)) error {
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for {
		if done, err := fn(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

// OverdueFile exists if the process was killed after its grace period.
const OverdueFile = "overdue"

// SignalOf parses the name of a signal. The default is SIGTERM.
func SignalOf(name string) (unix.Signal, error) {
	if name == "" {
		return unix.SIGTERM, nil
	}
	sig, err := model.ParseSignal("signal", name)
	return unix.Signal(sig), err
}

// Terminate asks the payload to stop. It reports whether there was a process to ask.
func Terminate(r Record, leader Process) (bool, error) { return shim.Terminate(leader, r.StopSignal()) }

// StopSignal returns the signal with which process 1 stops the machine, or 0 if it is the stub of systemd-nspawn.
func (r Record) StopSignal() unix.Signal {
	if r.Boot || r.Init != nil {
		return pid1.Stop // for systemd, it means power-off
	}
	return 0
}

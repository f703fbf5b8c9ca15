package proc

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
)

// failure marks one run of a process as failed.
type failure struct {
	started time.Time // identifies the run
	reason  string
}

// Fail stops the run of a process that began at started, and applies the restart policy as if it had crashed for that
// reason. It has no effect on other runs. The Supervisor does not store the call: its successor starts the stopped
// process at once.
func (s *Supervisor) Fail(ref driver.ProcessRef, started time.Time, reason string) {
	s.mu.Lock()
	k, ok := s.keepers[ref]
	s.mu.Unlock()
	if !ok {
		return
	}
	k.mu.Lock()
	if k.status.State == Running && k.status.Started.Equal(started) {
		k.failure = &failure{started, reason}
	}
	k.mu.Unlock()
	k.nudge()
}

// endFailed stops a run that Fail has marked, and returns its status as that of a crash. It returns the status of any
// other run unchanged.
func (k *keeper) endFailed(ctx context.Context, w want, p driver.ProcessStatus) (_ driver.ProcessStatus, err error) {
	k.mu.Lock()
	f := k.failure
	k.mu.Unlock()
	if f == nil || !f.started.Equal(p.Started) {
		return p, nil
	}
	if p.State != driver.Exited {
		if k.current().State != Waiting { // else the reason of a failed attempt is retained, as in stopping
			k.tell(k.describe(p, Waiting, f.reason))
		}
		if p, err = k.s.o.Driver.StopProcess(ctx, k.ref, w.stop); err != nil {
			return p, err
		}
	}
	if p.Cause == driver.Stopped {
		p.Cause, p.ExitCode, p.Reason = driver.Itself, nil, f.reason
		p.ReasonCode = ""
	}
	return p, nil
}

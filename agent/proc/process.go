package proc

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/model"
)

// kind is the desired state of a process.
type kind int

const (
	wantNothing kind = iota
	wantRunning
	wantStopped
	wantGone
)

type want struct {
	kind kind
	spec Spec        // for wantRunning
	stop driver.Stop // how to stop the process
}

// keeper supervises one process.
type keeper struct {
	s     *Supervisor
	ref   driver.ProcessRef
	woken loop.Signal

	mu      sync.Mutex
	want    want
	status  Status
	failure *failure // from the last call of Fail
}

func (k *keeper) nudge() { k.woken.Raise() }

func (k *keeper) set(w want) {
	k.mu.Lock()
	k.want = w
	k.mu.Unlock()
	k.nudge()
}

func (k *keeper) wanted() want {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.want
}

func (k *keeper) current() Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.status
}

// tell stores the status, and calls Changed if it differs from the last one.
func (k *keeper) tell(now Status) {
	now.Ref = k.ref
	k.mu.Lock()
	changed := !same(k.status, now)
	k.status = now
	k.mu.Unlock()
	if changed {
		k.s.o.Changed(k.ref)
	}
}

func same(a, b Status) bool {
	equal := (a.ExitCode == nil) == (b.ExitCode == nil) && (a.ExitCode == nil || *a.ExitCode == *b.ExitCode) &&
		a.Started.Equal(b.Started) && a.Ended.Equal(b.Ended) && a.Next.Equal(b.Next)
	for _, s := range []*Status{&a, &b} {
		s.ExitCode, s.Started, s.Ended, s.Next = nil, time.Time{}, time.Time{}, time.Time{}
	}
	return equal && a == b
}

// run supervises the process until it is removed or forgotten, or ctx ends.
func (k *keeper) run(ctx context.Context) {
	for {
		w := k.wanted()
		wait, done := k.pass(ctx, w)
		if done && k.s.forget(k) {
			k.s.o.Changed(k.ref)
			return
		}
		if !k.sleep(ctx, wait) {
			return
		}
	}
}

// sleep waits until the keeper is woken, or for the time wait if that is not 0; false: ctx has ended.
func (k *keeper) sleep(ctx context.Context, wait time.Duration) bool {
	if wait > 0 {
		return k.woken.Sleep(ctx, wait)
	}
	return k.woken.Wait(ctx)
}

// pass takes the next step towards the desired state and returns when to continue; 0: when the keeper is woken. done:
// the keeper is no longer needed.
func (k *keeper) pass(ctx context.Context, w want) (wait time.Duration, done bool) {
	var err error
	switch w.kind {
	case wantNothing:
		return 0, true
	case wantGone:
		if w.stop.Signal != "" {
			_ = k.halt(ctx, w) // after an error, the process is killed
		}
		if err = ctx.Err(); err == nil {
			err = k.s.o.Driver.RemoveProcess(ctx, k.ref)
		}
		done = err == nil
	case wantStopped:
		err = k.halt(ctx, w)
	case wantRunning:
		wait, err = k.keep(ctx, w)
	}
	if err != nil && ctx.Err() == nil {
		now, reason := k.current(), model.Storable(err.Error(), model.MaxReasonBytes)
		if now.Reason != reason { // log it once, because attempts can follow each other quickly
			k.s.o.Logger.Warn("a process cannot be brought to its desired state", "process", k.ref.String(), "err", err)
		}
		now.Reason, now.ReasonCode, now.ReasonOutput = reason, "", ""
		k.tell(now)
		return k.s.o.Retry, false
	}
	return wait, done
}

func (k *keeper) find(ctx context.Context) (driver.ProcessStatus, bool, error) {
	return driver.FindProcess(ctx, k.s.o.Driver, k.ref)
}

// halt stops the process if it runs.
func (k *keeper) halt(ctx context.Context, w want) error {
	p, found, err := k.find(ctx)
	if err != nil {
		return err
	}
	if found && p.State != driver.Exited {
		k.stopping(p)
		if p, err = k.s.o.Driver.StopProcess(ctx, k.ref, w.stop); err != nil && !errors.Is(err, driver.ErrNotFound) {
			return err
		}
	}
	status := k.describe(p, Stopped, p.Reason)
	if p.Overdue {
		status.Overdue = true
		status.Reason, status.ReasonCode = model.KilledAfterGrace(w.stop.Grace), model.BecauseKilledAfterGrace
		if !k.current().Overdue {
			k.s.o.Logger.Warn("a process was killed after its grace period", "process", k.ref.String())
		}
	}
	k.tell(status)
	return nil
}

// stopping records that the process is being stopped. The reason of a failed attempt is retained: a caller that is
// notified of a change may request the stop again at once, and would otherwise cause a change with each attempt.
func (k *keeper) stopping(p driver.ProcessStatus) {
	reason := ""
	if now := k.current(); now.State == Stopping {
		reason = now.Reason
	}
	k.tell(k.describe(p, Stopping, reason))
}

// describe combines the driver's status with the Memory of the process.
func (k *keeper) describe(p driver.ProcessStatus, state State, reason string) Status {
	m := memoryOf(&p)
	return Status{
		State: state, Generation: m.Generation, PID: p.PID, ExitCode: p.ExitCode, Reason: reason,
		Restarts: m.Restarts, Started: p.Started, Ended: p.Ended, ReasonCode: p.ReasonCode,
	}
}

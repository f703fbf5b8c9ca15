package machine

import (
	"errors"
	"strconv"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/model"
)

// ConcludeService is FinishService for an end that the supervisor has seen.
func ConcludeService(at Machine, r ServiceRecord, o shim.Outcome) error {
	if o.Overdue {
		_ = at.Mark(OverdueFile) // without it, only the reason is less exact
	}
	return FinishService(at, r, ServiceEnd{Status: o.Status, withMachine: o.WithMachine})
}

// ServiceEnd has what is known about a process that has ended.
type ServiceEnd struct {
	Status      *syscall.WaitStatus // nil: unknown
	Failure     error               // why it could not start
	Restarted   bool                // the host was restarted
	withMachine bool                // its machine was stopped or killed
}

// ServiceEnding describes how a process ended.
type ServiceEnding struct {
	Ending
	Cause driver.Cause `json:"cause"`
}

// FinishService kills what remains of a process and records how it ended. The caller holds the process's lock file.
func FinishService(at Machine, r ServiceRecord, end ServiceEnd) error {
	killed := r.Group.Kill()
	_ = at.Files().Bound() // fails if the process could not start, because it has no log
	e := at.judgeService(r, end)
	return errors.Join(killed, r.Group.Remove(), at.SetEnding(e))
}

// machineEnded reports whether the process ended because its machine did. Killing a machine kills both at the same
// time. So after a SIGKILL, it waits up to 300 ms for the machine's end.
func (r ServiceRecord) machineEnded(status *syscall.WaitStatus) bool {
	killed := status != nil && status.Signaled() && status.Signal() == syscall.SIGKILL
	for deadline := time.Now().Add(300 * time.Millisecond); Stays(r.Leader); time.Sleep(5 * time.Millisecond) {
		if !killed || time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// isShuttingDown reports whether process 1 has become systemd-shutdown, which ends all processes outside of units.
func isShuttingDown(leader Process) bool {
	return StatusField(leader.PID, "Name") == "systemd-shutdow" // the kernel keeps 15 bytes
}

// judgeService describes an ending in words. It needs the process's cgroup, which has the number of memory kills.
func (m Machine) judgeService(r ServiceRecord, end ServiceEnd) ServiceEnding {
	e := ServiceEnding{Ending: Ending{OOM: r.Group.OutOfMemory(), Ended: time.Now()}}
	if end.Status != nil && end.Status.Exited() {
		code := end.Status.ExitStatus()
		e.Code = &code
	}
	switch {
	case end.Restarted:
		e.setReason(model.BecauseNodeRestarted, "")
		e.Cause = driver.Machine
	case m.stopping():
		e.setReason(model.BecauseStopped, "")
		e.Cause = driver.Stopped
	case end.withMachine, errors.Is(end.Failure, ErrMachineEnded), isShuttingDown(r.Leader), r.machineEnded(end.Status):
		e.Reason, e.ReasonCode, e.Cause = "ended with its instance", model.BecauseInstanceBusy, driver.Machine
	case end.Failure != nil:
		e.setReason(model.BecauseStartFailed, end.Failure.Error())
		e.Reason = model.Printable(e.Reason, model.MaxReasonBytes)
	case e.OOM && (e.Code == nil || *e.Code != 0):
		e.setReason(model.BecauseOutOfMemory, "")
		if r.Group.Machine().StayedBelowLimit() {
			e.setReason(model.BecauseNodeOutOfMemory, "")
		}
	case end.Status == nil:
		e.Reason = "ended while its supervisor was gone: exit status unknown"
	case end.Status.Signaled():
		e.Reason = driver.Exit{Signal: int(end.Status.Signal())}.String()
	default:
		e.setReason(model.BecauseExited, strconv.Itoa(*e.Code))
	}
	return e
}

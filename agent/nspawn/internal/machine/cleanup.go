package machine

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn/internal/systemdconn"
	"github.com/muster-cloud/muster/model"
)

// maxCuts is the number of interrupted attempts in a row after which a launch is not retried.
const maxCuts = 3

// setReason records why a machine or a process has ended. detail completes the sentence that belongs to the
// code.
func (e *Ending) setReason(code model.ReasonCode, detail string) {
	e.ReasonCode = code
	e.Reason = map[model.ReasonCode]string{
		model.BecauseExited:          "exited with status ",
		model.BecauseStopped:         "stopped",
		model.BecauseStartFailed:     "could not start: ",
		model.BecauseOutOfMemory:     model.ReasonOutOfMemory,
		model.BecauseNodeOutOfMemory: model.ReasonNodeOutOfMemory,
		model.BecauseNodeRestarted:   "the host was restarted",
		model.BecauseLeaseExpired:    model.LeaseExpired,
		model.BecauseLifetimeExpired: "it has reached its maximum lifetime",
	}[code] + detail
	if code == model.BecauseStartFailed {
		e.Code = nil
	}
}

// Result collects what a supervisor knows when systemd-nspawn has ended.
type Result struct {
	status  *syscall.WaitStatus // nil: unknown
	vague   bool                // the status is 255, which may mean a signal
	Running bool                // the payload was seen running
	Ready   bool                // systemd-nspawn has set up the machine
	Failure string              // why it could not start; empty: see the output of systemd-nspawn
	Code    model.ReasonCode    // why it ended; empty: see reason
	Reason  string              // the same without a code; empty: see the status
	Cut     bool                // the launch was interrupted

	NotStarted  *driver.Exit // see Ending
	HasBadMount bool         // the Failure is that of a mount which the launch has asked for
}

// With adds what the supervisor has seen of the end.
func (res Result) With(o shim.Outcome, r Record) Result {
	res.status = o.Status
	res.vague = o.OfNspawn && !r.Boot && o.Status.ExitStatus() == 255
	if o.Expired {
		res.Code = model.BecauseLeaseExpired
	} else if o.Outlived {
		res.Code = model.BecauseLifetimeExpired
	} else if o.Terminated && systemdconn.HostStops() {
		res.Code = model.BecauseNodeRestarted
	}
	return res
}

// judge describes an ending in words.
func (m Machine) judge(res Result, oom bool) Ending {
	e := Ending{OOM: oom, Ended: time.Now()}
	if res.status != nil && res.status.Exited() {
		code := res.status.ExitStatus()
		e.Code = &code
	}
	output, _ := m.Output() // on an error, the reason lacks details
	switch {
	case res.Failure != "":
		e.setReason(model.BecauseStartFailed, res.Failure)
	case res.Code != "":
		e.setReason(res.Code, "")
	case res.Reason != "":
		e.Reason = res.Reason
	case m.stopping():
		e.setReason(model.BecauseStopped, "")
	case oom && (e.Code == nil || *e.Code != 0):
		e.setReason(model.BecauseOutOfMemory, "")
	case res.status == nil:
		e.Reason = "ended while its supervisor was gone: exit status unknown"
	case res.status.Signaled():
		e.Reason = driver.Exit{Signal: int(res.status.Signal())}.String()
	case !res.Ready:
		e.setReason(model.BecauseStartFailed, LastLine(output))
	case !res.Running && *e.Code != 0 && execFailure.MatchString(LastLine(output)):
		e.setReason(model.BecauseStartFailed, execFailure.FindString(LastLine(output)))
	case *e.Code == 1 && leaderSignal(output) != 0:
		e.Code, e.Reason = nil, driver.Exit{Signal: int(leaderSignal(output))}.String()
	case res.vague:
		e.Reason = "killed by a signal, or exited with 255: this kernel does not report which"
	default:
		e.setReason(model.BecauseExited, strconv.Itoa(*e.Code))
	}
	isOwnMistake := res.HasBadMount || oom
	e.NotCreated = e.ReasonCode == model.BecauseStartFailed && !res.Ready && !isOwnMistake
	e.NotStarted = res.NotStarted
	return e
}

// Finish kills the remaining processes of a machine, records how it ended, and removes everything except its files. The
// caller holds the machine's lock file.
func (m Machine) Finish(r Record, res Result) error {
	killed := r.Group.Kill()
	m.ReportStep(failpoint.EndKilled)
	_ = m.Files().Bound() // fails if the payload has no console log
	e := m.judge(res, r.Group.OutOfMemory())
	e.Cut = res.Cut && r.Cuts+1 < maxCuts
	written := m.SetEnding(e)
	m.ReportStep(failpoint.EndNoted)
	return errors.Join(killed, written, m.LetGo(r))
}

// LetGo releases the resources that an ended machine has outside of the state directory, and records that.
func (m Machine) LetGo(r Record) error {
	if err := m.Release(r); err != nil {
		return err
	}
	return m.Mark("released")
}

// Release removes all resources that a machine has outside of the state directory. It is idempotent.
func (m Machine) Release(r Record) error {
	unmounted := m.unmount(r)
	m.ReportStep(failpoint.EndMount)
	errs := []error{unmounted, r.removeGroup()}
	m.ReportStep(failpoint.EndGroup)
	if r.Spec.Addr != "" {
		errs = append(errs, network.New(m.State).Delete(m.Name))
	}
	m.ReportStep(failpoint.EndNetwork)
	return errors.Join(errs...)
}

// removeGroup removes the machine's cgroup. In a unit the caller may be in that group; then systemd removes it after
// the last process has ended.
func (r Record) removeGroup() error {
	if r.Unit != "" {
		if members, err := r.Group.Processes(); err != nil || slices.Contains(members, os.Getpid()) {
			return err
		}
	}
	return r.Group.Remove()
}

// Exists reports whether a file exists.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// RemoveIfExists deletes a file. A missing one is no error.
func RemoveIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// ErrInterrupted means that the agent left a launch unfinished.
var ErrInterrupted = errors.New("its launch was interrupted")

// RuntimeDir is the directory for locks and sockets of systemd-nspawn. Each supervisor mounts its own there, so that
// nothing remains, however the machine ends.
const RuntimeDir = "/run/systemd/nspawn"

// unmount releases the disk. This happens before the lock is released, so that the next generation finds the disk free.
func (m Machine) unmount(r Record) error {
	return errors.Join(DetachMount(m.Path("root")), r.unlimit())
}

// DetachMount unmounts a path. If nothing is mounted there, it does nothing.
func DetachMount(path string) error {
	err := unix.Unmount(path, unix.MNT_DETACH)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) { // it is not mounted
		return nil
	}
	return err
}

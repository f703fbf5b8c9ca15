package nspawn

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/model"
)

// maxCuts is the number of interrupted attempts in a row after which a launch is not retried.
const maxCuts = 3

// setReason records why a machine or a process has ended. detail completes the sentence of the code. Older servers
// read these sentences, so they must not change.
func (e *ending) setReason(code model.ReasonCode, detail string) {
	e.ReasonCode = code
	e.Reason = map[model.ReasonCode]string{
		model.BecauseExited:          "exited with status ",
		model.BecauseStopped:         "stopped",
		model.BecauseStartFailed:     "could not start: ",
		model.BecauseOutOfMemory:     model.ReasonOutOfMemory,
		model.BecauseNodeOutOfMemory: model.ReasonNodeOutOfMemory,
		model.BecauseNodeRestarted:   "the host was restarted",
		model.BecauseLeaseExpired:    model.LeaseExpired,
	}[code] + detail
	if code == model.BecauseStartFailed {
		e.Code = nil
	}
}

// result collects what a supervisor knows when systemd-nspawn has ended.
type result struct {
	status  *syscall.WaitStatus // nil: unknown
	vague   bool                // the status is 255, which may mean a signal
	running bool                // the payload was seen running
	ready   bool                // systemd-nspawn has set up the machine
	failure string              // why it could not start; empty: see the output of systemd-nspawn
	code    model.ReasonCode    // why it ended; empty: see reason
	reason  string              // the same without a code; empty: see the status
	cut     bool                // the launch was interrupted
}

// with adds what the supervisor has seen of the end.
func (res result) with(o shim.Outcome, r record) result {
	res.status = o.Status
	res.vague = o.OfNspawn && !r.Boot && o.Status.ExitStatus() == 255
	if o.Expired {
		res.code = model.BecauseLeaseExpired
	} else if o.Terminated && hostStops() {
		res.code = model.BecauseNodeRestarted
	}
	return res
}

// judge describes an ending in words.
func (m machine) judge(res result, oom bool) ending {
	e := ending{OOM: oom, Ended: time.Now()}
	if res.status != nil && res.status.Exited() {
		code := res.status.ExitStatus()
		e.Code = &code
	}
	output, _ := m.output() // on an error, the reason lacks details
	switch {
	case res.failure != "":
		e.setReason(model.BecauseStartFailed, res.failure)
	case res.code != "":
		e.setReason(res.code, "")
	case res.reason != "":
		e.Reason = res.reason
	case m.stopping():
		e.setReason(model.BecauseStopped, "")
	case oom && (e.Code == nil || *e.Code != 0):
		e.setReason(model.BecauseOutOfMemory, "")
	case res.status == nil:
		e.Reason = "ended while its supervisor was gone: exit status unknown"
	case res.status.Signaled():
		e.Reason = driver.Exit{Signal: int(res.status.Signal())}.String()
	case !res.ready:
		e.setReason(model.BecauseStartFailed, lastLine(output))
	case !res.running && *e.Code != 0 && execFailure.MatchString(lastLine(output)):
		e.setReason(model.BecauseStartFailed, execFailure.FindString(lastLine(output)))
	case *e.Code == 1 && leaderSignal(output) != 0:
		e.Code, e.Reason = nil, driver.Exit{Signal: int(leaderSignal(output))}.String()
	case res.vague:
		e.Reason = "killed by a signal, or exited with 255: this kernel does not report which"
	default:
		e.setReason(model.BecauseExited, strconv.Itoa(*e.Code))
	}
	return e
}

// finish kills the remaining processes of a machine, records how it ended, and removes everything except its files. The
// caller holds the machine's lock file.
func (m machine) finish(r record, res result) error {
	killed := r.Group.Kill()
	m.at(failpoint.EndKilled)
	_ = m.files().Bound() // fails if the payload has no console log
	e := m.judge(res, r.Group.OutOfMemory())
	e.Cut = res.cut && r.Cuts+1 < maxCuts
	written := m.setEnding(e)
	m.at(failpoint.EndNoted)
	return errors.Join(killed, written, m.letGo(r))
}

// letGo releases the resources that an ended machine has outside of the state directory, and records that.
func (m machine) letGo(r record) error {
	if err := m.release(r); err != nil {
		return err
	}
	return m.setReleased()
}

// release removes all resources that a machine has outside of the state directory. It is idempotent.
func (m machine) release(r record) error {
	unmounted := m.unmount(r)
	m.at(failpoint.EndMount)
	errs := []error{unmounted, r.removeGroup()}
	m.at(failpoint.EndGroup)
	if r.Spec.Addr != "" {
		errs = append(errs, network.New(m.state).Delete(m.name))
	}
	m.at(failpoint.EndNetwork)
	return errors.Join(errs...)
}

// removeGroup removes the machine's cgroup. In a unit the caller may be in that group; then systemd removes it after
// the last process has ended.
func (r record) removeGroup() error {
	if r.Unit != "" {
		if members, err := r.Group.Processes(); err != nil || slices.Contains(members, os.Getpid()) {
			return err
		}
	}
	return r.Group.Remove()
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

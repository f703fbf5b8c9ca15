package nspawn

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/model"
)

// Verbs of a process's supervisor, and the descriptor that it inherits in addition to those of a machine's.
const (
	verbService      = "service"       // start the process
	verbServiceAdopt = "service-adopt" // take over a process whose supervisor was killed
	verbServiceEnd   = "service-end"   // record the end that muster-shim has seen

	orderFD = 3
)

// attendant is the supervisor of a process in a machine.
type attendant struct {
	machine // locates the files of the process
	record  serviceRecord
	state   serviceState
	lock    shim.FD
	plan    shim.Plan
}

// serviceState describes a live process. The supervisor stores it.
type serviceState struct {
	Supervisor process     `json:"supervisor"`
	Main       process     `json:"main"`
	Started    time.Time   `json:"started"`
	Pipes      [2]uint64   `json:"pipes,omitzero"` // inodes of the recorder's pipes
	StopSignal unix.Signal `json:"stopSignal"`     // for the end of the machine's lease
}

// attend is the main function of a process's supervisor. It starts or adopts the process, limits its log, and records
// how it ended.
func attend(verb, dir string) error {
	lock, ready, err := takeOver()
	if err != nil {
		return err
	}
	defer ready.Close()
	swallowed := make(chan os.Signal, 1) // ignore signals that end sessions: the supervisor ends with its process
	signal.Notify(swallowed, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	a := &attendant{machine: machineAt(dir), lock: lock}
	if a.record, _, err = a.service(); err != nil {
		return err
	}
	a.plan = shim.Plan{Role: shim.Service, Dir: a.files(), Group: cgroupfs.Of(a.record.Group.Dirs)}
	a.state.StopSignal, _ = signalOf(a.record.Spec.StopSignal) // it was validated
	if verb == verbServiceAdopt {
		return a.adopt()
	}
	if err := a.note(); err != nil {
		return err
	}
	return a.run(ready)
}

func (a *attendant) run(ready *os.File) error {
	c, err := a.start()
	if err == nil {
		err = a.noteStart(c)
	}
	if err != nil {
		shim.Watch(a.plan) // without a process, it only records the output so far
		return a.finish(nil, err)
	}
	if started, ok := c.(*initChild); ok {
		a.plan.Init = takeDescriptor(started.conn)
	} else {
		a.plan.Child = true
	}
	a.plan.Agent = takeDescriptor(ready)
	return a.watch()
}

func (a *attendant) noteStart(c child) (err error) {
	a.state.Main, err = shim.Identify(c.pid())
	if _, reaps := c.(*initChild); err != nil && !reaps { // else it has ended already
		return err
	}
	a.state.Started = time.Now()
	return a.note()
}

// watch waits until the process has ended, and records how.
func (a *attendant) watch() error {
	a.plan.Main = a.state.Main
	becomeShim(a.plan, verbServiceEnd, a.record, a.lock)
	return concludeService(a.machine, a.record, shim.Watch(a.plan))
}

// resumeService continues the supervisor of a process after muster-shim.
func resumeService(dir string) error {
	var r serviceRecord
	outcome, err := returnFromShim(&r)
	if err != nil {
		return err
	}
	return concludeService(machineAt(dir), r, outcome)
}

// concludeService is finishService for an end that the supervisor has seen.
func concludeService(at machine, r serviceRecord, o shim.Outcome) error {
	if o.Overdue {
		_ = at.mark(overdueFile) // without it, only the reason is less exact
	}
	return finishService(at, r, serviceEnd{status: o.Status, withMachine: o.WithMachine})
}

// note records the supervisor and its process.
func (a *attendant) note() (err error) {
	if a.state.Supervisor, err = shim.Identify(os.Getpid()); err != nil {
		return err
	}
	return a.setProgress(a.state)
}

// start starts the process, with its output in the log.
func (a *attendant) start() (child, error) {
	given := os.NewFile(orderFD, "order")
	o, err := readOrder(given)
	if err = errors.Join(err, given.Close()); err != nil {
		return nil, fmt.Errorf("read the order of the agent: %w", err)
	}
	if err := portIsFree(a.record.Leader, a.record.Spec.Port); err != nil {
		return nil, err
	}
	log, err := a.files().OpenLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	outputs := [2]*os.File{log, log}
	if a.record.Spec.AppLog.Key != "" {
		if outputs, err = a.createPipes(); err != nil {
			return nil, fmt.Errorf("create the pipes for its output: %w", err)
		}
		defer outputs[0].Close()
		defer outputs[1].Close()
	}
	a.record.grantVolumes(outputs[1])
	null, err := os.Open(os.DevNull) // of the host: the machine may have replaced its own
	if err != nil {
		return nil, err
	}
	defer null.Close()
	return o.start(a.record.Leader, a.record.Group, a.record.Aside, func() (*exec.Cmd, error) {
		return &exec.Cmd{Stdin: null, Stdout: outputs[0], Stderr: outputs[1]}, nil
	})
}

// adopt waits until the process has ended, which is not a child of the supervisor.
func (a *attendant) adopt() error {
	if err := a.read("state.json", &a.state); err != nil {
		return err
	}
	if err := errors.Join(a.record.Aside.Join(os.Getpid()), a.note()); err != nil {
		return err
	}
	fd, err := a.state.Main.Open()
	if err != nil {
		return err
	}
	if fd < 0 { // it has ended meanwhile
		return a.finish(nil, nil)
	}
	a.plan.Payload = shim.FD(fd)
	a.adoptPipes()
	return a.watch()
}

// finish kills the remaining child processes and records how the process ended.
func (a *attendant) finish(status *syscall.WaitStatus, failure error) error {
	return finishService(a.machine, a.record, serviceEnd{status: status, failure: failure})
}

// serviceEnd has what is known about a process that has ended.
type serviceEnd struct {
	status      *syscall.WaitStatus // nil: unknown
	failure     error               // why it could not start
	restarted   bool                // the host was restarted
	withMachine bool                // its machine was stopped or killed
}

// serviceEnding describes how a process ended.
type serviceEnding struct {
	ending
	Cause driver.Cause `json:"cause"`
}

// finishService kills what remains of a process and records how it ended. The caller holds the process's lock file.
func finishService(at machine, r serviceRecord, end serviceEnd) error {
	killed := r.Group.Kill()
	_ = at.files().Bound() // fails if the process could not start, because it has no log
	e := at.judgeService(r, end)
	return errors.Join(killed, r.Group.Remove(), at.setEnding(e))
}

// machineEnded reports whether the process ended because its machine did. Killing a machine kills both at the same
// time. So after a SIGKILL, it waits up to 300 ms for the machine's end.
func (r serviceRecord) machineEnded(status *syscall.WaitStatus) bool {
	killed := status != nil && status.Signaled() && status.Signal() == syscall.SIGKILL
	for deadline := time.Now().Add(300 * time.Millisecond); stays(r.Leader); time.Sleep(5 * time.Millisecond) {
		if !killed || time.Now().After(deadline) {
			return false
		}
	}
	return true
}

// judgeService describes an ending in words. It needs the process's cgroup, which has the number of memory kills.
func (m machine) judgeService(r serviceRecord, end serviceEnd) serviceEnding {
	e := serviceEnding{ending: ending{OOM: r.Group.OutOfMemory(), Ended: time.Now()}}
	if end.status != nil && end.status.Exited() {
		code := end.status.ExitStatus()
		e.Code = &code
	}
	switch {
	case end.restarted:
		e.setReason(model.BecauseNodeRestarted, "")
		e.Cause = driver.Machine
	case m.stopping():
		e.setReason(model.BecauseStopped, "")
		e.Cause = driver.Stopped
	case end.withMachine, errors.Is(end.failure, errMachineEnded), r.machineEnded(end.status):
		e.Reason, e.Cause = "ended with its instance", driver.Machine
	case end.failure != nil:
		e.setReason(model.BecauseStartFailed, end.failure.Error())
		e.Reason = model.Printable(e.Reason, model.MaxReasonBytes)
	case e.OOM && (e.Code == nil || *e.Code != 0):
		e.setReason(model.BecauseOutOfMemory, "")
		if r.Group.Machine().StayedBelowLimit() {
			e.setReason(model.BecauseNodeOutOfMemory, "")
		}
	case end.status == nil:
		e.Reason = "ended while its supervisor was gone: exit status unknown"
	case end.status.Signaled():
		e.Reason = driver.Exit{Signal: int(end.status.Signal())}.String()
	default:
		e.setReason(model.BecauseExited, strconv.Itoa(*e.Code))
	}
	return e
}

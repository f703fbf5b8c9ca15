package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// readOrder decodes and closes the file that machine.WriteOrder has written for this process.
func readOrder(into any) error {
	given := os.NewFile(orderFD, "order")
	return errors.Join(json.NewDecoder(given).Decode(into), given.Close())
}

// Verbs of a process's supervisor, and the descriptor that it inherits in addition to those of a machine's.
const (
	VerbService      = "service"       // start the process
	VerbServiceAdopt = "service-adopt" // take over a process whose supervisor was killed
	VerbServiceEnd   = "service-end"   // record the end that muster-shim has seen

	orderFD = 3
)

// attendant is the supervisor of a process in a machine.
type attendant struct {
	machine.Machine // locates the files of the process
	record          machine.ServiceRecord
	state           machine.ServiceState
	lock            shim.FD
	plan            shim.Plan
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
	a := &attendant{Machine: machine.At(dir), lock: lock}
	if a.record, _, err = a.Service(); err != nil {
		return err
	}
	a.plan = shim.Plan{Role: shim.Service, Dir: a.Files(), Group: cgroupfs.Of(a.record.Group.Dirs)}
	a.state.StopSignal, _ = machine.SignalOf(a.record.Spec.StopSignal) // it was validated
	if verb == VerbServiceAdopt {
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
		return machine.FinishService(a.Machine, a.record, machine.ServiceEnd{Failure: err})
	}
	if started, ok := c.(*machine.InitChild); ok {
		a.plan.Init = takeDescriptor(started.Conn)
	} else {
		a.plan.Child = true
	}
	a.plan.Agent = takeDescriptor(ready)
	return a.watch()
}

func (a *attendant) noteStart(c machine.Child) (err error) {
	a.state.Main, err = shim.Identify(c.PID())
	if _, reaps := c.(*machine.InitChild); err != nil && !reaps { // else it has ended already
		return err
	}
	a.state.Started = time.Now()
	return a.note()
}

// watch waits until the process has ended, and records how.
func (a *attendant) watch() error {
	a.plan.Main = a.state.Main
	becomeShim(a.plan, VerbServiceEnd, a.record, a.lock)
	return machine.ConcludeService(a.Machine, a.record, shim.Watch(a.plan))
}

// resumeService continues the supervisor of a process after muster-shim.
func resumeService(dir string) error {
	var r machine.ServiceRecord
	outcome, err := returnFromShim(&r)
	if err != nil {
		return err
	}
	return machine.ConcludeService(machine.At(dir), r, outcome)
}

// note records the supervisor and its process.
func (a *attendant) note() (err error) {
	if a.state.Supervisor, err = shim.Identify(os.Getpid()); err != nil {
		return err
	}
	return a.SetProgress(a.state)
}

// start starts the process, with its output in the log.
func (a *attendant) start() (machine.Child, error) {
	var o machine.Order
	if err := readOrder(&o); err != nil {
		return nil, fmt.Errorf("read the order of the agent: %w", err)
	}
	if err := portIsFree(a.record.Leader, a.record.Spec.Port); err != nil {
		return nil, err
	}
	log, err := a.Files().OpenLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	outputs := [2]*os.File{log, log}
	isReplica := a.record.Spec.AppLog.Key != ""
	// `>/dev/stdout` would truncate a log file, so the process gets pipes: from here, or else from muster-init.
	if isReplica || o.Socket == "" {
		if outputs, err = a.createPipes(); err != nil {
			return nil, fmt.Errorf("create the pipes for its output: %w", err)
		}
		defer outputs[0].Close()
		defer outputs[1].Close()
	}
	if !isReplica { // one pipe keeps the order of all lines
		outputs[1] = outputs[0]
	}
	a.record.GrantVolumes(outputs[1])
	null, err := os.Open(os.DevNull) // of the host: the machine may have replaced its own
	if err != nil {
		return nil, err
	}
	defer null.Close()
	return o.Start(a.record.Leader, a.record.Group, a.record.Aside, func() (*exec.Cmd, error) {
		return &exec.Cmd{Stdin: null, Stdout: outputs[0], Stderr: outputs[1]}, nil
	})
}

// adopt waits until the process has ended, which is not a child of the supervisor.
func (a *attendant) adopt() error {
	if err := a.Read("state.json", &a.state); err != nil {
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
		return machine.FinishService(a.Machine, a.record, machine.ServiceEnd{})
	}
	a.plan.Payload = shim.FD(fd)
	a.adoptPipes()
	return a.watch()
}

// errPortTaken is the error for a port at which another process listens.
var errPortTaken = errors.New("another process of the instance already listens on it: stop that process, or choose another port")

// portIsFree returns an error if a process in the machine listens at a TCP port. The health checks of a service at that
// port would reach the other process and succeed.
func portIsFree(leader machine.Process, port int) error {
	if port == 0 {
		return nil
	}
	all, err := machine.ListenersOf(leader)
	if slices.ContainsFunc(all, func(at netip.AddrPort) bool { return int(at.Port()) == port }) {
		return fmt.Errorf("port %d: %w", port, errPortTaken)
	}
	return err
}

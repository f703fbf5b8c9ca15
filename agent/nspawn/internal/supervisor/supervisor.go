package supervisor

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/cgroupfs"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/model"
)

// supervisor is the process that supervises a machine.
type supervisor struct {
	machine.Machine
	record   machine.Record
	progress machine.Progress
	result   machine.Result
	cmd      *exec.Cmd // nil when adopted
	payload  int       // pidfd of the payload, -1 when there is none
	lock     shim.FD
	notices  shim.FD  // socket for messages of systemd-nspawn
	ready    *os.File // socket to the launching agent
	mounts   *mounts.Plan

	entrypoint *machine.InitChild // nil: muster-init has started none for this supervisor
	caller     []*os.File         // see OpenGate
	connected  bool               // the agent has sent NetworkIsUp
	requested  bool               // it has been sent networkIsWanted
	bootOrder  []byte             // what muster-init waits for before it boots; nil: nothing
}

func (s *supervisor) supervise(verb string) (err error) {
	if s.record, err = s.Machine.Record(); err != nil {
		return err
	}
	if verb == VerbAdopt {
		if s.progress, err = s.Machine.Progress(); err != nil {
			return err
		}
		s.result = machine.Result{Running: true, Ready: true}
		s.payload, _ = s.progress.Payload.Open() // if it has ended, its status is unknown
		_ = s.Drop(shim.BootingFile)             // the socket that would learn the end of the boot is gone
	} else {
		completeOlderPlan(&s.record)
	}
	if s.progress.Supervisor, err = shim.Identify(os.Getpid()); err != nil {
		return err
	}
	s.ReportStep(failpoint.SuperviseBegun)
	if err := s.SetProgress(s.progress); err != nil {
		return err
	}
	s.ReportStep(failpoint.SuperviseNoted)
	if verb == VerbAdopt {
		err = s.record.Supervisors.Join(os.Getpid())
	} else {
		err = cmp.Or(s.run(), s.awaitNetwork()) // the network must not be removed while it is created
	}
	if err != nil {
		s.result.Failure = errors.Join(err, s.record.Group.Kill()).Error()
		_, s.result.HasBadMount = errors.AsType[mountError](err)
	}
	plan := s.plan()
	if s.result == (machine.Result{Running: true, Ready: true}) { // muster-shim would forget anything else
		becomeShim(plan, VerbEnd, s.record, s.lock)
	}
	return s.conclude(shim.Watch(plan))
}

// plan returns what there is to watch of the machine so far.
func (s *supervisor) plan() shim.Plan {
	p := shim.Plan{
		Role:       shim.Machine,
		Dir:        s.Files(),
		Group:      cgroupfs.Of(s.record.Group.Dirs),
		Main:       s.progress.Nspawn,
		Child:      s.cmd != nil && s.progress.Nspawn.PID != 0,
		Payload:    shim.FD(s.payload),
		Leader:     s.progress.Leader,
		StopSignal: s.record.StopSignal(),
		Notices:    s.notices,
		Lock:       s.LockPath(),
		Lease:      s.record.Spec.Lease,
		LeaseEnd:   s.DeadlineFile(machine.LeaseEnd),
		PauseEnd:   s.DeadlineFile(machine.PauseEnd),
		Lifetime:   shim.Lifetime{End: s.record.LifetimeEnd, Grace: s.record.StopGraceOr(s.record.Spec.LifetimeGrace)},
	}
	if s.record.Init == nil {
		p.Services = filepath.Join(s.State, "processes", "machines", s.Name+".")
	}
	if s.result.Running && s.result.Failure == "" {
		p.Agent = takeDescriptor(s.ready)
		if s.entrypoint != nil {
			p.Init = takeDescriptor(s.entrypoint.Conn)
		}
	}
	return p
}

// resumeMachine continues the supervisor of a machine after muster-shim.
func resumeMachine(dir string, reached failpoint.Hook) error {
	s := &supervisor{Machine: machine.At(dir), result: machine.Result{Running: true, Ready: true}}
	s.Reached = reached
	outcome, err := returnFromShim(&s.record)
	if err != nil {
		return err
	}
	return s.conclude(outcome)
}

// conclude records how the machine ended, and cleans up.
func (s *supervisor) conclude(o shim.Outcome) error {
	s.ReportStep(failpoint.SuperviseEnded)
	err := s.Finish(s.record, s.result.With(o, s.record))
	s.ReportStep(failpoint.SuperviseFinished)
	return err
}

// run starts systemd-nspawn and waits until the payload runs or systemd-nspawn has ended.
func (s *supervisor) run() (err error) {
	if err := mountRoot(s.Machine, s.record, s.ready); err != nil {
		return err
	}
	if err := s.record.Shift().RunAsRoot(s.writeRootFiles); err != nil {
		return err
	}
	if err := s.attachMounts(); err != nil {
		return mountError{err}
	}
	s.markRoutineBoot()
	s.ReportStep(failpoint.SuperviseMounted)
	if s.notices, err = listenForNotices(); err != nil {
		return fmt.Errorf("listen for systemd-nspawn: %w", err)
	}
	if s.record.Boot && !holdsBoot(s.record) { // otherwise muster-init waits for startEntrypoint or releaseBoot
		if err := s.awaitNetwork(); err != nil {
			return err
		}
	}
	if err := s.start(); err != nil {
		return err
	}
	s.ReportStep(failpoint.SuperviseStarted)
	defer s.Files().KeepBound()()
	stopLease := shim.KeepLease(s.plan())
	err = s.awaitRunning()
	if stopLease() {
		s.result.Code = model.BecauseLeaseExpired
		return errors.Join(err, s.record.Group.Kill())
	}
	return err
}

func (s *supervisor) writeRootFiles() error {
	root := machine.Rootfs(s.Path("root"))
	if err := s.secureRoot(root); err != nil {
		return err
	}
	if err := completeRoot(s.Machine, s.record); err != nil {
		return err
	}
	setName := setHostname
	if s.record.HasOwnEtc() {
		setName = setOwnHostname
	}
	if err := setName(root, s.record.Spec); err != nil { // a machine must start with a full disk too
		fmt.Fprintln(os.Stderr, "the host name was not written to /etc:", err)
	}
	return setResolver(s.Machine, s.record)
}

// awaitRunning handles notices and signals until the payload runs or systemd-nspawn has ended. An error is the reason
// why the machine has to be ended.
func (s *supervisor) awaitRunning() error {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	for deadline := time.Now().Add(s.record.StartTimeout); !s.result.Running; {
		if time.Now().After(deadline) {
			return fmt.Errorf("it did not start within %s", s.record.StartTimeout)
		}
		patience := 20 * time.Millisecond
		if s.record.Boot && s.progress.Leader.PID != 0 { // no notice tells what settle waits for
			patience = 500 * time.Microsecond
		}
		alive := s.progress.Nspawn.Alive() // before reading, so that its last notices count
		n, received := readNotice(s.notices, patience)
		if !received && !alive {
			return nil
		}
		if err := s.notice(n); err != nil {
			return err
		}
		if err := s.settle(); err != nil {
			return err
		}
		if len(signals) > 0 && <-signals == syscall.SIGTERM {
			s.result = s.result.With(shim.Outcome{Terminated: true}, s.record)
			_, _ = machine.Terminate(s.record, s.progress.Leader) // the sender repeats the signal if necessary
		}
	}
	return nil
}

// start runs systemd-nspawn in the machine's cgroup.
func (s *supervisor) start() error {
	console, err := s.Files().OpenLog()
	if err != nil {
		return err
	}
	defer console.Close()
	initPath := newInitPath(s.record)
	s.cmd = exec.Command("systemd-nspawn", nspawnArguments(s.record, s.mounts, s.Path("root"), initPath)...)
	s.cmd.Env = nspawnEnvironment(s.record)
	s.cmd.Stdout, s.cmd.Stderr = console, console
	if s.record.Boot {
		if err := s.stageBoot(); err != nil {
			return err
		}
	} else {
		listener, err := stageInit(s.Machine, s.record, initPath)
		if err != nil {
			return err
		}
		defer listener.Close()
		s.cmd.Stdin = listener
	}
	if err := chownInitFiles(s.record.Shift()); err != nil {
		return err
	}
	if err := s.startInGroup(); err != nil {
		return fmt.Errorf("start systemd-nspawn: %w", err)
	}
	s.progress.Nspawn, err = shim.Identify(s.cmd.Process.Pid)
	return err
}

// startInGroup starts the command in the machine's cgroup. A child inherits the groups of its parent, so this process
// joins the group, starts the command and leaves again. That saves a second process that would join the group and then
// execute the command. In a unit, both are in the group from the start. There this process moves to the group
// "supervisor" inside it, as systemd-nspawn does too, so that controllers can be enabled for the payload.
func (s *supervisor) startInGroup() error {
	if s.record.Unit != "" {
		return errors.Join(s.startInNetwork(), s.record.Group.StepAside("supervisor"))
	}
	if err := s.record.Group.Join(os.Getpid()); err != nil {
		return err
	}
	return errors.Join(s.startInNetwork(), s.record.Supervisors.Join(os.Getpid()))
}

// startInNetwork starts the command in the machine's network namespace. systemd-nspawn mounts /sys before it enters
// that itself, and /sys would show the interfaces of the node.
func (s *supervisor) startInNetwork() error {
	needsProfile := !s.record.IsContainer() && loadAppArmorProfile() // in a container, muster-init takes it
	return thread.Run(func() error {
		if err := s.enterNetwork(); err != nil {
			return fmt.Errorf("enter its network: %w", err)
		}
		if needsProfile {
			if err := machine.TakeProfile(); err != nil {
				return err
			}
		}
		return s.cmd.Start()
	})
}

func (s *supervisor) enterNetwork() error {
	if !hasPreparedNetwork(s.record) {
		return nil
	}
	namespace, err := os.Open(network.Namespace(s.Name))
	if err != nil {
		return err
	}
	defer namespace.Close()
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
}

package nspawn

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/internal/thread"
	"github.com/muster-cloud/muster/model"
)

// Verbs of the supervisor, and the descriptors that it inherits: only the standard ones, because systemd gives a unit
// no others.
const (
	verbRun   = "run"   // start the machine
	verbUnit  = "unit"  // create a mount namespace, then run
	verbAdopt = "adopt" // take over a machine whose supervisor was killed

	lockFD  = 0
	readyFD = 1
	logFD   = 2
)

// supervisor is the process that supervises a machine.
type supervisor struct {
	machine
	record   record
	progress progress
	result   result
	cmd      *exec.Cmd // nil when adopted
	payload  int       // pidfd of the payload, -1 when there is none
	ready    *os.File  // pipe to the launching agent

	entrypoint *initChild // nil: muster-init has started none for this supervisor
	frozen     bool       // the machine waits until its cgroup shows its limits
}

// Shim is the hidden command `muster shim VERB DIR`: the supervisor of a machine, or of a process in one. It returns
// the exit status. Standard input has to be the lock file, and standard output a pipe to the agent. reached is called
// after each step of a machine's supervisor, unless it is nil.
func Shim(args []string, reached failpoint.Hook) int {
	verbs := []string{
		verbRun, verbUnit, verbAdopt, verbService, verbServiceAdopt, verbExec, verbInstall, verbNet, verbIngress,
		verbTunnel,
	}
	if len(args) != 2 || !slices.Contains(verbs, args[0]) {
		fmt.Fprintln(os.Stderr, "shim is for the agent's own use")
		return 2
	}
	if err := shim(args[0], args[1], reached); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func shim(verb, dir string, reached failpoint.Hook) error {
	switch verb {
	case verbUnit:
		return separate(dir)
	case verbService, verbServiceAdopt:
		return attend(verb, dir)
	case verbExec:
		return execute(dir)
	case verbNet:
		return runNet(dir)
	case verbTunnel:
		return runTunnel(dir)
	case verbIngress:
		return runIngress(dir)
	case verbInstall:
		return unpackInside()
	}
	ready, err := takeOver()
	if err != nil {
		return err
	}
	s := &supervisor{machine: machineAt(dir), payload: -1, ready: ready}
	s.reached = reached
	return s.supervise(verb)
}

// separate executes the supervisor again in a new mount namespace. PrivateMounts= is not enough: systemd leaves the
// host's mounts below its copy of them, and the file of a network namespace cannot be removed while it is mounted
// there.
func separate(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
			return fmt.Errorf("create a mount namespace: %w", err)
		}
		return unix.Exec(self, []string{os.Args[0], "shim", verbRun, dir}, os.Environ())
	})
}

// takeOver moves the lock and the pipe to descriptors that child processes do not inherit. The lock is held until this
// process ends.
func takeOver() (ready *os.File, err error) {
	if _, err = unix.FcntlInt(lockFD, unix.F_DUPFD_CLOEXEC, logFD+1); err != nil {
		return nil, fmt.Errorf("duplicate the descriptor of the lock: %w", err)
	}
	fd, err := unix.FcntlInt(readyFD, unix.F_DUPFD_CLOEXEC, logFD+1)
	if err != nil {
		return nil, fmt.Errorf("duplicate the descriptor of the pipe: %w", err)
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer null.Close()
	err = errors.Join(unix.Dup3(int(null.Fd()), lockFD, 0), unix.Dup3(logFD, readyFD, 0))
	return os.NewFile(uintptr(fd), "ready"), err
}

func (s *supervisor) supervise(verb string) (err error) {
	if s.record, err = s.machine.record(); err != nil {
		return err
	}
	if verb == verbAdopt {
		if s.progress, err = s.machine.progress(); err != nil {
			return err
		}
		s.result = result{running: true, ready: true}
		s.payload, _ = s.progress.Payload.open() // if it has ended, its status is unknown
	}
	if s.progress.Supervisor, err = identify(os.Getpid()); err != nil {
		return err
	}
	s.at(failpoint.SuperviseBegun)
	if err := s.setProgress(s.progress); err != nil {
		return err
	}
	s.at(failpoint.SuperviseNoted)
	if verb == verbAdopt {
		err = s.adopt()
	} else {
		err = s.run()
	}
	if err != nil {
		s.result.failure = err.Error()
	}
	s.at(failpoint.SuperviseEnded)
	err = s.finish(s.record, s.result)
	s.at(failpoint.SuperviseFinished)
	return err
}

// run starts systemd-nspawn and waits until it has ended.
func (s *supervisor) run() error {
	if err := s.mount(s.record, s.ready); err != nil {
		return err
	}
	if err := rootfs(s.path("root")).complete(s.record); err != nil {
		return err
	}
	if err := s.setResolver(s.record); err != nil {
		return err
	}
	s.at(failpoint.SuperviseMounted)
	conn, err := net.ListenUnixgram("unixgram", notifySocket())
	if err != nil {
		return fmt.Errorf("listen for systemd-nspawn: %w", err)
	}
	if err := s.start(); err != nil {
		return errors.Join(err, conn.Close())
	}
	s.at(failpoint.SuperviseStarted)
	return s.await(conn, func() { _ = s.cmd.Wait() }) // its status is read from ProcessState
}

// adopt waits until systemd-nspawn has ended, which is not a child of this process.
func (s *supervisor) adopt() error {
	if err := s.record.Supervisors.Join(os.Getpid()); err != nil {
		return err
	}
	return s.await(nil, func() { _ = s.progress.Nspawn.wait() }) // if waiting fails, it counts as ended
}

// start runs systemd-nspawn in the machine's cgroup.
func (s *supervisor) start() error {
	console, err := os.OpenFile(s.path("console.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer console.Close()
	if text := settings(s.record.Spec.Env); text != "" && s.record.Init == nil {
		if err := os.WriteFile(runtimeDir+"/"+s.name+".nspawn", []byte(text), 0o600); err != nil {
			return err
		}
	}
	s.cmd = exec.Command("systemd-nspawn", s.record.arguments(s.path("root"))...)
	s.cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+notifySocket().Name)
	s.cmd.Stdout, s.cmd.Stderr = console, console
	if s.record.Init != nil {
		listener, err := s.stageInit(s.record)
		if err != nil {
			return err
		}
		defer listener.Close()
		s.cmd.Stdin, s.cmd.Env = listener, append(s.cmd.Env, "SYSTEMD_NSPAWN_TMPFS_TMP=0") // /tmp is the image's
	}
	if s.record.Group.V2 && !s.record.Boot { // for an image without systemd, the default is a v1 hierarchy
		s.cmd.Env = append(s.cmd.Env, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1")
		s.frozen = s.record.Init == nil
	}
	if s.frozen {
		if err := s.record.Group.HoldPayload(); err != nil {
			return err
		}
	}
	if err := s.startInGroup(); err != nil {
		return fmt.Errorf("start systemd-nspawn: %w", err)
	}
	s.progress.Nspawn, err = identify(s.cmd.Process.Pid)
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
	if s.record.Spec.Addr == "" {
		return s.cmd.Start()
	}
	namespace, err := os.Open(network.Namespace(s.name))
	if err != nil {
		return err
	}
	defer namespace.Close()
	return thread.Run(func() error {
		if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter its network: %w", err)
		}
		return s.cmd.Start()
	})
}

// await handles signals and notices until systemd-nspawn has ended. wait has to block until then.
func (s *supervisor) await(conn *net.UnixConn, wait func()) error {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	notices := make(chan notice) // closed at the end
	var group sync.WaitGroup
	if conn == nil {
		group.Go(func() {
			defer close(notices)
			wait()
		})
	} else {
		defer conn.Close()
		group.Go(func() {
			defer close(notices)
			readNotices(conn, notices)
		})
		group.Go(func() {
			wait()
			sayFarewell(conn)
		})
	}
	stopKeeping := s.keepDeadlines()
	err := s.loop(signals, notices)
	if stopKeeping() {
		s.result.reason = model.LeaseExpired
	}
	if err != nil {
		err = errors.Join(err, s.record.Group.Kill())
	}
	for range notices { // it may send more while it ends
	}
	group.Wait()
	s.conclude()
	return err
}

// conclude determines the payload's exit status.
func (s *supervisor) conclude() {
	if s.cmd != nil {
		status := s.cmd.ProcessState.Sys().(syscall.WaitStatus) //nolint:forcetypeassert // on Linux it is nothing else
		s.result.status = &status
	}
	if s.entrypoint != nil && s.result.running {
		_ = s.entrypoint.conn.SetDeadline(time.Now().Add(time.Second))
		if exit, ok := s.entrypoint.exit(); ok {
			s.result.status = &exit.Status
			return
		}
	}
	// systemd-nspawn returns 255 after any signal. Its status is unknown if it is not a child.
	if status := exitStatus(s.payload); status != nil && (s.cmd == nil || s.result.status.Exited()) {
		s.result.status = status
		return
	}
	s.result.vague = s.cmd != nil && !s.record.Boot && s.result.status.ExitStatus() == 255
}

// loop handles events. It returns nil when the notices end, or the reason why the machine has to be ended.
func (s *supervisor) loop(signals <-chan os.Signal, notices <-chan notice) error {
	timeout := time.NewTimer(s.record.StartTimeout)
	defer timeout.Stop()
	defer s.keepBound()()
	settle := time.NewTicker(500 * time.Microsecond)
	defer settle.Stop()
	for {
		if s.result.running {
			timeout.Stop()
			settle.Stop()
		}
		var err error
		select {
		case n, ok := <-notices:
			if !ok {
				return nil
			}
			err = s.notice(n)
		case <-settle.C:
			err = s.settle()
		case sig := <-signals:
			if sig == syscall.SIGTERM {
				if hostStops() {
					s.result.reason = hostRestarted
				}
				_, _ = terminate(s.record, s.progress.Leader) // the sender repeats the signal if necessary
			}
		case <-timeout.C:
			err = fmt.Errorf("it did not start within %s", s.record.StartTimeout)
		}
		if err != nil {
			return err
		}
	}
}

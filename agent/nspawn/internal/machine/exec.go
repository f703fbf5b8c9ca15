package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/model"
)

// ControlPair returns both ends of a socket that preserves message boundaries.
func ControlPair() (*net.UnixConn, *os.File, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("create a socket: %w", err)
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "control"), os.NewFile(uintptr(fds[1]), "control")
	defer ours.Close() // the connection has a copy
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return conn.(*net.UnixConn), theirs, nil
}

// ExecOrder is a command, and the machine to run it in.
type ExecOrder struct {
	Order
	Leader Process        `json:"leader"`
	Group  cgroup.Group   `json:"group"`
	Window *driver.Window `json:"window"`
	// KeepsBackground leaves the other processes of the group running if the command ends by itself.
	KeepsBackground bool `json:"keepsBackground,omitempty"`
	// HoldsInput reports that the supervisor inherits the descriptors of a pid1.InputHold.
	HoldsInput bool `json:"holdsInput,omitempty"`
}

// ExecNews is a message to the agent. The first one reports that the command runs, with its terminal attached if it has
// one. The second one reports how it ended.
type ExecNews struct {
	Running bool         `json:"running"`
	Exit    *driver.Exit `json:"exit"`
}

// Run starts the command, moves this process to aside, and reports on control. Nothing of the command remains,
// except with KeepsBackground.
func (o ExecOrder) Run(stdio [3]*os.File, control *os.File, aside cgroup.Group) error {
	var terminal, tty *os.File
	c, err := o.Start(o.Leader, o.Group, aside, func() (_ *exec.Cmd, err error) {
		cmd := &exec.Cmd{Stdin: stdio[0], Stdout: stdio[1], Stderr: stdio[2]}
		if o.Window != nil {
			if terminal, err = giveTerminal(cmd, *o.Window); err == nil {
				tty, _ = cmd.Stdin.(*os.File)
			}
		}
		return cmd, err
	})
	if tty != nil {
		_ = tty.Close()
	}
	var exit driver.Exit
	isKilled := true
	if err == nil {
		// Otherwise the command's output would stay open until this process ends.
		for _, f := range stdio {
			_ = f.Close()
		}
		exit, isKilled, err = watchOver(c, control, terminal, o.Group)
	} else {
		exit, err = NotStarted(err), nil
	}
	if o.KeepsBackground && !isKilled {
		o.Group.RemoveEmpty()
		removeAbandonedGroups(o.Group)
		return tell(control, ExecNews{Exit: &exit}, nil)
	}
	return errors.Join(err, o.Group.Kill(), o.Group.Remove(), tell(control, ExecNews{Exit: &exit}, nil))
}

// ExecGroupPrefix begins the name of the cgroup of each command.
const ExecGroupPrefix = "exec-"

// removeAbandonedGroups removes the groups of earlier commands whose background processes have ended. It spares new
// ones, which are empty until their commands start.
func removeAbandonedGroups(beside cgroup.Group) {
	for _, dir := range beside.Parent().Dirs {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if !strings.HasPrefix(e.Name(), ExecGroupPrefix) {
				continue
			}
			if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > time.Hour {
				_ = unix.Rmdir(filepath.Join(dir, e.Name())) // it fails for one that is in use
			}
		}
	}
}

// NotStarted describes a command that could not be started, with the exit status that shells use.
func NotStarted(err error) driver.Exit {
	exit := driver.Exit{Code: 126, Failure: model.Printable(err.Error(), model.MaxReasonBytes)}
	if errors.Is(err, fs.ErrNotExist) {
		exit.Code = 127
	}
	return exit
}

// watchOver reports that the command runs, and waits until it has ended. If the agent disconnects, it kills the
// command.
func watchOver(c Child, control, terminal *os.File, group cgroup.Group) (_ driver.Exit, isKilled bool, err error) {
	err = tell(control, ExecNews{Running: true}, terminal)
	if terminal != nil {
		err = errors.Join(err, terminal.Close()) // the agent has a copy
	}
	if err != nil {
		defer c.Wait()
		return driver.Exit{}, true, errors.Join(err, group.Kill())
	}
	var hasEnded atomic.Bool
	var listening sync.WaitGroup
	listening.Go(func() {
		_, _ = unix.Read(int(control.Fd()), make([]byte, 1)) // the agent sends nothing: this returns on disconnect
		if isKilled = !hasEnded.Load(); isKilled {
			_ = group.Kill()
		}
	})
	status, _ := c.Wait()
	hasEnded.Store(true)
	_ = unix.Shutdown(int(control.Fd()), unix.SHUT_RD)
	listening.Wait()
	return ExitOf(status), isKilled, nil
}

// ExitOf converts a status as shells do: a signal gives 128 plus its number.
func ExitOf(status syscall.WaitStatus) driver.Exit {
	if status.Signaled() {
		return driver.Exit{Code: 128 + int(status.Signal()), Signal: int(status.Signal())}
	}
	return driver.Exit{Code: status.ExitStatus()}
}

// tell sends a message, with a file attached unless that is nil.
func tell(control *os.File, news ExecNews, with *os.File) error {
	text, err := json.Marshal(news)
	if err != nil {
		return err
	}
	var rights []byte
	if with != nil {
		rights = unix.UnixRights(int(with.Fd()))
	}
	if err := unix.Sendmsg(int(control.Fd()), text, rights, nil, unix.MSG_NOSIGNAL); err != nil && !errors.Is(err, unix.EPIPE) {
		return fmt.Errorf("report to the agent: %w", err)
	}
	return nil
}

// giveTerminal opens a terminal of the machine that the thread is in, connects the command to it, and returns its other
// end.
func giveTerminal(cmd *exec.Cmd, size driver.Window) (*os.File, error) {
	fd, err := unix.Open("/dev/pts/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open a terminal in the instance: %w", err)
	}
	main := os.NewFile(uintptr(fd), "terminal")
	var kind unix.Statfs_t
	if err := unix.Fstatfs(fd, &kind); err != nil || kind.Type != unix.DEVPTS_SUPER_MAGIC {
		return nil, errors.Join(errors.New("open a terminal in the instance: no devpts at /dev/pts"), err, main.Close())
	}
	if err := errors.Join(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0), Resize(fd, size)); err != nil {
		return nil, errors.Join(fmt.Errorf("prepare a terminal in the instance: %w", err), main.Close())
	}
	// Through the descriptor, because the machine could have replaced what is at the path.
	peer, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd),
		unix.TIOCGPTPEER, unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC)
	if errno != 0 {
		return nil, errors.Join(fmt.Errorf("open a terminal in the instance: %w", errno), main.Close())
	}
	tty := os.NewFile(peer, "tty")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setctty: true}
	return main, nil
}

// Resize sets the size of a terminal.
func Resize(fd int, size driver.Window) error {
	return unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: size.Rows, Col: size.Columns})
}

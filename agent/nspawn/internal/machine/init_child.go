package machine

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
)

// initTime is the time for muster-init to start a process, in a machine that may be busy.
const initTime = 30 * time.Second

// InitChild is a process that muster-init starts; see package pid1. Root in the machine may control the other end, so
// nothing that it sends is trusted beyond the machine.
type InitChild struct {
	Conn     *net.UnixConn
	deadline time.Time
	hostPID  int
}

// DialInit connects to muster-init, and waits until it answers.
func DialInit(path string, patience time.Duration) (*InitChild, error) {
	f, err := OpenSocket(path, unix.SOCK_NONBLOCK, unix.Connect)
	if errors.Is(err, unix.ECONNREFUSED) {
		return nil, ErrMachineEnded
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	c := &InitChild{Conn: conn.(*net.UnixConn), deadline: time.Now().Add(patience)}
	hello := make([]byte, 1)
	_ = conn.SetDeadline(c.deadline)
	if _, err := conn.Read(hello); err != nil || hello[0] != pid1.Hello {
		return nil, errors.Join(noAnswer(err), conn.Close())
	}
	return c, nil
}

func noAnswer(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errors.New("process 1 of the instance does not answer: restart the instance")
	}
	return ErrMachineEnded
}

// Start starts an order. join is called with its PID before it executes the program.
func (c *InitChild) Start(o Order, leader Process, join func(pid int) error, stdio func() (*exec.Cmd, error)) error {
	cmd, err := o.prepare(leader, stdio)
	if err != nil {
		return err
	}
	pair, err := c.request(o, cmd.Cmd)
	if err != nil {
		return err
	}
	defer pair.Close()
	if c.hostPID, err = senderOf(pair); err != nil {
		return cmp.Or(c.refusal(), noAnswer(err))
	}
	if err := errors.Join(join(c.hostPID), setUlimits(c.hostPID, o.Ulimits)); err != nil {
		return err
	}
	failure := make([]byte, 1)
	if _, err = pair.Write([]byte{pid1.Proceed}); err == nil {
		_, err = pair.Read(failure)
	}
	switch {
	case errors.Is(err, io.EOF):
		return c.Conn.SetDeadline(time.Time{})
	case err != nil:
		return noAnswer(err)
	}
	return cmd.explain(&os.PathError{Err: syscall.Errno(failure[0])})
}

// request sends a command, and returns the connection to its starter.
func (c *InitChild) request(o Order, cmd *exec.Cmd) (*net.UnixConn, error) {
	signal, err := SignalOf(o.StopSignal)
	if err != nil {
		return nil, err
	}
	who := cmd.SysProcAttr.Credential
	ids := append([]uint32{who.Uid, who.Gid}, who.Groups...)
	given, err := inMemory(pid1.Order{Path: cmd.Path, Dir: cmd.Dir, Args: cmd.Args, Env: cmd.Env, IDs: ids}.Bytes())
	if err != nil {
		return nil, err
	}
	defer given.Close()
	pair, theirs, err := ControlPair()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	request := pid1.Request{Kind: o.Kind, StopSignal: byte(signal), Terminal: cmd.SysProcAttr.Setctty}
	fds := []int{int(given.Fd()), int(theirs.Fd())}
	for n, stream := range []any{cmd.Stdin, cmd.Stdout, cmd.Stderr} {
		if f, ok := stream.(*os.File); ok && !isNull(f) {
			fds, request.Files = append(fds, int(f.Fd())), request.Files|1<<n
		}
	}
	for _, f := range cmd.ExtraFiles {
		fds = append(fds, int(f.Fd()))
	}
	if err = errors.Join(pair.SetDeadline(c.deadline), passCredentials(pair)); err == nil {
		if _, _, failed := c.Conn.WriteMsgUnix(request.Bytes(), unix.UnixRights(fds...), nil); failed != nil {
			err = noAnswer(failed)
		}
	}
	if err != nil {
		return nil, errors.Join(err, pair.Close())
	}
	return pair, nil
}

// isNull reports whether a file is /dev/null. That of the host stays outside: root could change its mode.
func isNull(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && StatOf(info).Rdev == unix.Mkdev(1, 3)
}

func passCredentials(conn *net.UnixConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PASSCRED, 1) })
	return errors.Join(failed, err)
}

// senderOf returns the PID of the process that sends the next message, as the kernel reports it.
func senderOf(conn *net.UnixConn) (int, error) {
	control := make([]byte, unix.CmsgSpace(unix.SizeofUcred))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return 0, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if err != nil || len(messages) == 0 {
		return 0, io.EOF
	}
	sender, err := unix.ParseUnixCredentials(&messages[0])
	if err != nil || sender.Pid <= 0 {
		return 0, io.EOF
	}
	return int(sender.Pid), nil
}

// refusal returns why muster-init has no starter, or nil if it does not say.
func (c *InitChild) refusal() error {
	exit, ok := c.exit()
	switch {
	case !ok:
		return nil
	case exit.Stopping:
		return ErrMachineEnded
	case exit.Failure != 0:
		return fmt.Errorf("create a process in the instance: %w", exit.Failure)
	}
	return errors.New("the process was killed while it started; the instance may be out of memory or processes")
}

// exit waits for the end of the process. It returns false if the machine ended first.
func (c *InitChild) exit() (pid1.Exit, bool) {
	message := make([]byte, 16)
	n, _ := c.Conn.Read(message)
	return pid1.ParseExit(message[:max(n, 0)])
}

// PID implements Child.
func (c *InitChild) PID() int { return c.hostPID }

// Wait implements Child.
func (c *InitChild) Wait() (status syscall.WaitStatus, withMachine bool) {
	defer c.Conn.Close()
	if exit, ok := c.exit(); ok {
		return exit.Status, exit.Stopping
	}
	return syscall.WaitStatus(unix.SIGKILL), true
}

package main

import (
	"errors"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/smallheap"
	"github.com/muster-cloud/muster/internal/sys/thread"
)

// spareThreads are created at the start. The Go runtime aborts if it cannot create a thread, as when the instance has
// reached its limit of processes.
const spareThreads = 6

// server is the state of process 1. Its goroutines end with the instance.
type server struct {
	program     string // the path of muster-init
	policy      pid1.Policy
	console     *output
	consolePipe int

	mu       sync.Mutex // held while forking and reaping
	children map[int]*child
	started  int // number of children so far
	stopping bool
	speaker  *child // the service whose log is the output of this process; nil: the console is
}

type child struct {
	pid1.Request
	conn   *os.File
	output *output
	caller *caller // nil: nobody has its streams
	number int     // in the order of their starts

	signalledAlone bool                // it got its stop signal, and its process group did not
	status         *syscall.WaitStatus // nil: it runs
}

// serve returns only if it cannot begin.
func serve() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	policy, err := readPolicy(program)
	if err != nil {
		return err
	}
	s := &server{program: program, policy: policy, children: map[int]*child{}}
	signals, ended := make(chan os.Signal, 32), make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT,
		syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH, syscall.SIGPIPE, pid1.Stop)
	syscall.Umask(0o022)
	listener, err := s.takeOver()
	if err != nil {
		return err
	}
	hideEnvironment()
	thread.Reserve(spareThreads)
	go s.accept(listener)
	var heap smallheap.Trimmer
	for {
		select {
		case <-ended:
			s.reap()
			heap.Trim()
		case sig := <-signals:
			s.forward(sig.(syscall.Signal))
		}
	}
}

// takeOver replaces the standard descriptors by /dev/null and a pipe to the console, and returns the listener.
func (s *server) takeOver() (int, error) {
	listener, err := duplicate(0)
	if err != nil {
		return -1, err
	}
	console, err := duplicate(1)
	if err != nil {
		return -1, err
	}
	null, err := syscall.Open(os.DevNull, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	if s.console, s.consolePipe, err = newOutput(console); err != nil {
		return -1, err
	}
	redirect(s.consolePipe, s.consolePipe)
	return listener, errors.Join(syscall.Dup3(null, 0, 0), syscall.Close(null))
}

// duplicate returns a copy of a descriptor that no program inherits.
func duplicate(fd int) (int, error) {
	copied, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), syscall.F_DUPFD_CLOEXEC, 3)
	if errno != 0 {
		return -1, errno
	}
	return int(copied), nil
}

// redirect replaces the output of this process. Jobs of cron and others log by writing to /proc/1/fd/1.
func redirect(stdout, stderr int) {
	_ = syscall.Dup3(stdout, 1, 0) // cannot fail for open descriptors
	_ = syscall.Dup3(stderr, 2, 0)
}

func (s *server) accept(listener int) {
	for {
		fd, _, err := syscall.Accept4(listener, syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK)
		if err != nil { // out of memory or descriptors
			time.Sleep(10 * time.Millisecond)
			continue
		}
		go s.handle(os.NewFile(uintptr(fd), "supervisor"))
	}
}

// handle starts the process of a connection. The connection stays open until the process is reaped.
func (s *server) handle(conn *os.File) {
	_, _ = conn.Write([]byte{pid1.Hello}) // receive notices an error
	message, fds := receive(conn)
	request, ok := pid1.ParseRequest(message)
	var err error = syscall.EINVAL
	if ok && len(fds) == request.Descriptors() {
		err = s.fork(&child{Request: request, conn: conn}, fds)
	}
	for _, fd := range fds {
		_ = syscall.Close(fd)
	}
	if err != nil {
		errno, _ := errors.AsType[syscall.Errno](err)
		_, _ = conn.Write(pid1.Exit{Failure: errno, Stopping: errno == syscall.ESHUTDOWN}.Bytes())
		_ = conn.Close()
	}
}

// receive returns the next message with its descriptors; nothing after an error.
func receive(conn *os.File) (message []byte, fds []int) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, nil
	}
	message, control := make([]byte, 16), make([]byte, syscall.CmsgSpace(7*4))
	var n, attached int
	_ = raw.Read(func(fd uintptr) bool {
		n, attached, _, _, err = syscall.Recvmsg(int(fd), message, control, syscall.MSG_CMSG_CLOEXEC)
		return !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR)
	})
	if err != nil {
		return nil, nil
	}
	if all, _ := syscall.ParseSocketControlMessage(control[:attached]); len(all) > 0 {
		fds, _ = syscall.ParseUnixRights(&all[0])
	}
	return message[:n], fds
}

// fork creates the starter of a process. The caller closes fds.
func (s *server) fork(c *child, fds []int) error {
	files, rest := []uintptr{0, 0, 0, uintptr(fds[0]), uintptr(fds[1])}, fds[2:]
	for n := range 3 {
		if c.Files>>n&1 == 1 {
			files[n], rest = uintptr(rest[0]), rest[1:]
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping && c.Kind != pid1.Command {
		return syscall.ESHUTDOWN
	}
	if c.HasCaller() {
		if err := s.connectCaller(c, files, rest[0], rest[1]); err != nil {
			return err
		}
		defer syscall.Close(int(files[1]))
		defer syscall.Close(int(files[2]))
	} else if c.Kind == pid1.Entrypoint {
		files[1], files[2] = uintptr(s.consolePipe), uintptr(s.consolePipe)
	}
	if c.Kind == pid1.Service && !isPipe(int(files[1])) || c.Kind != pid1.Command && s.policy.Terminal {
		if err := s.connectOutput(c, files); err != nil {
			return err
		}
		defer syscall.Close(int(files[1]))
	}
	pid, err := s.forkStarter(c, files)
	if err != nil {
		return err
	}
	if c.Kind == pid1.Service && s.speaker == nil && s.leading() == pid1.Service {
		s.speaker = c
		redirect(int(files[1]), int(files[2]))
	}
	s.started++
	c.number = s.started
	s.children[pid] = c
	if c.caller != nil {
		go s.killAtCutInput(c)
	}
	return nil
}

// connectOutput replaces the log in files by a pipe or terminal that is copied to it. The caller closes files[1].
func (s *server) connectOutput(c *child, files []uintptr) error {
	log, err := duplicate(int(files[1]))
	if err != nil {
		return err
	}
	open := newOutput
	if s.policy.Terminal {
		open = newTerminal
	}
	output, end, err := open(log)
	if err != nil {
		return errors.Join(err, syscall.Close(log))
	}
	c.output = output
	files[1], files[2] = uintptr(end), uintptr(end)
	if s.policy.Terminal {
		files[0] = uintptr(end)
		c.Terminal = true
	}
	return nil
}

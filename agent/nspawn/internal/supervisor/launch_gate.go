package supervisor

import (
	"cmp"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// NetworkIsUp is the byte with which the agent lets a supervisor start the payload.
const NetworkIsUp = 'N'

// networkIsWanted is the byte with which the supervisor of a machine with a user namespace asks the agent to connect it.
const networkIsWanted = 'L'

// hasPreparedNetwork reports whether the agent creates the network namespace. Otherwise systemd-nspawn does.
func hasPreparedNetwork(r machine.Record) bool { return r.Spec.Addr != "" && r.Shift() == 0 }

// requestNetwork tells the agent, once, that the leader is recorded or will never be.
func (s *supervisor) requestNetwork() {
	if s.record.Shift() != 0 && !s.requested {
		s.requested = true
		_, _ = s.ready.Write([]byte{networkIsWanted}) // awaitNetwork notices if the agent has ended
	}
}

// callerFiles is the number of files of an entrypoint with a caller.
const callerFiles = 5

// OpenGate sends NetworkIsUp to a supervisor. caller has the standard files of the entrypoint and those of a
// pid1.InputHold, or is empty.
func OpenGate(supervisor *os.File, caller []*os.File) error {
	var fds []int
	for _, f := range caller {
		fds = append(fds, int(f.Fd()))
	}
	raw, err := supervisor.SyscallConn()
	if err != nil {
		return err
	}
	failed := raw.Control(func(fd uintptr) {
		err = unix.Sendmsg(int(fd), []byte{NetworkIsUp}, unix.UnixRights(fds...), nil, unix.MSG_NOSIGNAL)
	})
	return cmp.Or(failed, err)
}

// awaitNetwork waits until the agent has connected the machine. If the agent ends first, the next one launches again.
func (s *supervisor) awaitNetwork() error {
	s.requestNetwork()
	for s.record.Gated && !s.connected {
		message, files, err := receiveFromAgent(s.ready)
		if err != nil {
			s.result.Cut = true
			return machine.ErrInterrupted
		}
		s.connected, s.caller = message == NetworkIsUp, files
	}
	return nil
}

// receiveFromAgent waits for the next byte, and returns the files that come with it.
func receiveFromAgent(agent *os.File) (message byte, files []*os.File, err error) {
	raw, err := agent.SyscallConn()
	if err != nil {
		return 0, nil, err
	}
	text, control := make([]byte, 1), make([]byte, unix.CmsgSpace(4*callerFiles))
	var n, attached int
	failed := raw.Read(func(fd uintptr) bool {
		n, attached, _, _, err = unix.Recvmsg(int(fd), text, control, unix.MSG_CMSG_CLOEXEC)
		return !errors.Is(err, unix.EAGAIN)
	})
	if failed != nil || n < 1 {
		return 0, nil, cmp.Or(failed, err, io.EOF)
	}
	messages, err := unix.ParseSocketControlMessage(control[:attached])
	if len(messages) == 0 {
		return text[0], nil, err
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	for _, fd := range fds {
		files = append(files, os.NewFile(uintptr(fd), "agent's"))
	}
	return text[0], files, err
}

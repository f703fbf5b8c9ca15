package nspawn

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// networkIsUp is the byte with which the agent lets a supervisor start the payload.
const networkIsUp = 'N'

var errInterrupted = errors.New("its launch was interrupted")

// openReadySocket returns the agent's and the supervisor's end of their connection during a launch.
func (d *Driver) openReadySocket(r record) (ours, theirs *os.File, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	if err := d.sendSecrets(r, pair[0]); err != nil {
		return nil, nil, errors.Join(err, unix.Close(pair[0]), unix.Close(pair[1]))
	}
	return os.NewFile(uintptr(pair[0]), "ready"), os.NewFile(uintptr(pair[1]), "ready"), nil
}

// awaitNetwork waits until the agent has connected the machine. If the agent ends first, the next one launches again.
func (s *supervisor) awaitNetwork() error {
	for message := make([]byte, 1); s.record.Gated && !s.connected; s.connected = message[0] == networkIsUp {
		if _, err := s.ready.Read(message); err != nil {
			s.result.cut = true
			return errInterrupted
		}
	}
	return nil
}

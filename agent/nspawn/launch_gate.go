package nspawn

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// openReadySocket returns the agent's and the supervisor's end of their connection during a launch.
func (d *Driver) openReadySocket(r machine.Record) (ours, theirs *os.File, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	if err := d.sendSecrets(r, pair[0]); err != nil {
		return nil, nil, errors.Join(err, unix.Close(pair[0]), unix.Close(pair[1]))
	}
	return os.NewFile(uintptr(pair[0]), "ready"), os.NewFile(uintptr(pair[1]), "ready"), nil
}

// awaitReport reads one byte from a supervisor. It returns false if the supervisor or ctx has ended first.
func awaitReport(ctx context.Context, ready *os.File) bool {
	stop := context.AfterFunc(ctx, func() { _ = ready.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	n, _ := ready.Read(make([]byte, 1))
	return n == 1
}

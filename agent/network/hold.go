package network

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// hold binds a port of the node without listening, so that no other process can use it. CONFLICT: a process has the
// port.
func hold(g gate) (int, error) {
	kind := unix.SOCK_STREAM
	if g.protocol == model.UDP {
		kind = unix.SOCK_DGRAM
	}
	fd, err := unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("hold port %s: %w", g, err)
	}
	if g.protocol == model.TCP { // ignore old connections in TIME_WAIT
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrInet4{Port: g.port})
	}
	if err == nil && g.protocol == model.TCP { // prevent other sockets with SO_REUSEADDR from binding the port
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 0)
	}
	if errors.Is(err, unix.EADDRINUSE) {
		err = model.Errorf(model.Conflict,
			"a process on this node uses port %s: choose another port, omit it to get a free one, or stop the process",
			g)
	}
	if err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

func release(held int) {
	if held >= 0 {
		unix.Close(held)
	}
}

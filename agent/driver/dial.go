package driver

import (
	"context"
	"net"
	"net/netip"
)

// Dialer is the optional ability to open connections from inside a machine's network.
type Dialer interface {
	// DialMachine connects from inside the machine's network to an IP address and a port. ErrNotFound: the machine does
	// not exist; CONFLICT: it does not run.
	DialMachine(ctx context.Context, machine, network, address string) (net.Conn, error)
}

// QuickDialer is a cheaper way than Dialer to confirm that a port is open.
type QuickDialer interface {
	// AcceptsAtOnce opens a TCP connection inside a machine and closes it. It never waits, so false proves nothing.
	AcceptsAtOnce(machine string, address netip.AddrPort) bool
}

// Listeners is the optional ability to tell where the processes of a machine accept connections.
type Listeners interface {
	// Listeners returns the TCP addresses on which they listen. It has the errors of DialMachine.
	Listeners(ctx context.Context, machine string) ([]netip.AddrPort, error)
}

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

// Resolvers is the optional ability to update the name servers of running machines after those of the host changed.
type Resolvers interface {
	// UpdateResolvers gives each running machine the name servers that a new machine would get. It skips machines that
	// have changed their own. The error names the machines that could not be updated; the next call retries them.
	UpdateResolvers(ctx context.Context) error
}

// Names is the optional ability to run a name server for machines.
type Names interface {
	// ServeNames keeps the name server running until ctx ends. It then continues for as long as machines run.
	ServeNames(ctx context.Context)
}

package drivertest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"syscall"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// programPort is a TCP port of the program that a command's first word names.
type programPort struct {
	word string
	port int
}

// Listen makes a program accept connections to a TCP port of its machine for as long as it runs. serve gets each
// connection in a goroutine of the Host. The connection is closed when serve returns or the program ends.
func (h *Host) Listen(word string, port int, serve func(*Process, net.Conn)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.listeners[programPort{word, port}] = serve
}

// DialMachine connects in memory to the machine's program that listens on the port, see Host.Listen. Without such a
// program, a loopback address leads to the test's own servers, and any other is refused with ECONNREFUSED. No packet
// leaves the computer.
func (f *Fake) DialMachine(ctx context.Context, machine, network, address string) (net.Conn, error) {
	if port, found := strings.CutPrefix(address, "localhost:"); found {
		address = "127.0.0.1:" + port
	}
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, model.Errorf(model.Invalid, "%q is not an IP address with a port", address)
	}
	conn, err := f.host.connect(machine, network, int(to.Port()))
	if conn != nil || err != nil {
		return conn, err
	}
	if to.Addr().IsLoopback() {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return nil, fmt.Errorf("dial %s %s: %w", network, address, os.NewSyscallError("connect", syscall.ECONNREFUSED))
}

// connect returns a connection to a program of a running machine, or nil if none listens on the port.
func (h *Host) connect(name, network string, port int) (net.Conn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m, ok := h.machines[name]
	switch {
	case !ok:
		return nil, fmt.Errorf("%w: %s", driver.ErrNotFound, name)
	case m.status.State != driver.Running:
		return nil, model.Errorf(model.Conflict, "the machine %s does not run", name)
	case !strings.HasPrefix(network, "tcp"):
		return nil, nil
	}
	for _, p := range h.commandsLocked(m) {
		if serve, ok := h.listeners[programPort{p.Spec.Command[0], port}]; ok {
			return h.acceptLocked(p, serve), nil
		}
	}
	return nil, nil
}

// commandsLocked returns the processes that run a command in a running machine.
func (h *Host) commandsLocked(m *machine) []*Process {
	var all []*Process
	if len(m.process.Spec.Command) > 0 {
		all = append(all, m.process)
	}
	for ref, p := range h.processes {
		if ref.Machine == m.status.Spec.Machine && p.status.State == driver.Running {
			all = append(all, p.process)
		}
	}
	return all
}

// acceptLocked serves a new connection, and returns the client's end.
func (h *Host) acceptLocked(p *Process, serve func(*Process, net.Conn)) net.Conn {
	client, server := net.Pipe()
	served := make(chan struct{})
	h.payloads.Go(func() {
		defer close(served)
		serve(p, server)
	})
	h.payloads.Go(func() {
		defer server.Close()
		select {
		case <-served:
		case <-p.Killed:
		}
	})
	return client
}

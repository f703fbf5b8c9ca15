package sessions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// forwardDialTime limits the time to connect to a port of a machine.
const forwardDialTime = 10 * time.Second

// probeDialer is a driver that can connect to an instance from the node's side, also to an isolated one.
type probeDialer interface {
	DialAsProbe(ctx context.Context, to netip.AddrPort) (net.Conn, error)
}

// Features returns the features of sessions that depend on the driver.
func (p *Part) Features() (features []string) {
	if _, ok := p.o.Driver.(probeDialer); ok {
		features = append(features, model.FeatureNodeProbes)
	}
	if _, ok := p.o.Driver.(driver.Attacher); ok {
		features = append(features, model.FeatureAttach)
	}
	return features
}

// forwardPort relays between a session and a port of a machine, until both directions have ended.
func (p *Part) forwardPort(ctx context.Context, request model.ExecRequest, s client.ExecStreams) error {
	dial := p.dialPort
	if request.FromNode {
		dial = p.dialFromNode
	}
	conn, err := dial(ctx, request.Machine, request.Port)
	if err != nil {
		return err
	}
	defer conn.Close()
	hangUp := func() {
		_ = conn.Close()
		if input, ok := s.Stdin.(io.Closer); ok {
			_ = input.Close()
		}
	}
	defer context.AfterFunc(ctx, hangUp)()
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() {
		if _, err := io.Copy(conn, s.Stdin); err == nil { // a program that reads no more may still have answered
			closeWrite(conn)
		}
	})
	if _, err := io.Copy(s.Stdout, conn); err != nil {
		hangUp()
		return err
	}
	closeWrite(s.Stdout)
	return nil
}

// closeWrite ends one direction of a connection.
func closeWrite(w io.Writer) {
	if half, ok := w.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // the other direction notices a lost connection
	}
}

// dialPort connects to a port at the first address of a machine on which a program listens.
func (p *Part) dialPort(ctx context.Context, machine string, port int) (net.Conn, error) {
	dialer, ok := p.o.Driver.(driver.Dialer)
	if !ok {
		return nil, errors.New("this node cannot connect to ports of instances")
	}
	ctx, cancel := context.WithTimeout(ctx, forwardDialTime)
	defer cancel()
	var failures []error
	for _, host := range p.addressesOf(machine) {
		conn, err := dialer.DialMachine(ctx, machine, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err == nil {
			return conn, nil
		}
		failures = append(failures, err)
	}
	if errors.Is(failures[0], syscall.ECONNREFUSED) && port == 22 {
		return nil, errors.New("no program listens on port 22, so sshd is not installed or does not run: " +
			"use muster exec to install or start it")
	}
	if errors.Is(failures[0], syscall.ECONNREFUSED) {
		return nil, fmt.Errorf("no program listens on port %d", port)
	}
	return nil, failures[0]
}

// dialFromNode connects to a port of a machine as the ingress does.
func (p *Part) dialFromNode(ctx context.Context, machine string, port int) (net.Conn, error) {
	dialer, ok := p.o.Driver.(probeDialer)
	address, err := netip.ParseAddr(p.assignedAddress(machine))
	if !ok || err != nil {
		return nil, errors.New("this node has no route to the instance")
	}
	ctx, cancel := context.WithTimeout(ctx, forwardDialTime)
	defer cancel()
	return dialer.DialAsProbe(ctx, netip.AddrPortFrom(address, uint16(port)))
}

// addressesOf returns the addresses that a machine has in its own network.
func (p *Part) addressesOf(machine string) []string {
	hosts := []string{"127.0.0.1", "::1"}
	if address := p.assignedAddress(machine); address != "" {
		return append(hosts, address)
	}
	return hosts
}

// assignedAddress returns the address of a machine in the cluster, or "".
func (p *Part) assignedAddress(machine string) string {
	if assigned := p.assignmentOf(machine); assigned != nil {
		return assigned.Addr
	}
	return ""
}

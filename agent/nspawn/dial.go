package nspawn

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/thread"
	"github.com/muster-cloud/muster/model"
)

// DialMachine implements driver.Dialer. A socket belongs to the network namespace of the thread that creates it.
func (d *Driver) DialMachine(ctx context.Context, name, network, address string) (net.Conn, error) {
	if _, err := netip.ParseAddrPort(address); err != nil { // names would be resolved outside of the machine
		return nil, model.InvalidField("address", "%.80q is not an IP address with a port", address)
	}
	_, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return nil, err
	}
	pidfd, err := p.Leader.open()
	if err != nil {
		return nil, err
	}
	if pidfd < 0 {
		return nil, model.Errorf(model.Conflict, "%w", errMachineEnded)
	}
	defer unix.Close(pidfd)
	var conn net.Conn
	err = thread.Run(func() (err error) {
		if err := unix.Setns(pidfd, unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter the network of %s: %w", name, err)
		}
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

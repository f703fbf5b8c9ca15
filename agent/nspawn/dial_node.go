package nspawn

import (
	"context"
	"net"
	"net/netip"
)

// DialFromNode opens a TCP connection from the network of the node, as its ingress does.
func (d *Driver) DialFromNode(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

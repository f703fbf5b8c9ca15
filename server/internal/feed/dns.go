package feed

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/model"
)

// DNSSockets are the sockets of --dns-listen.
type DNSSockets struct {
	udp net.PacketConn
	tcp net.Listener
}

// ListenForDNS opens the sockets, or returns nil for an empty address.
func ListenForDNS(address string) (*DNSSockets, error) {
	if address == "" {
		return nil, nil
	}
	// On a machine with several addresses, a socket for all of them can answer from the wrong one.
	if at, err := netip.ParseAddrPort(address); err != nil || at.Port() == 0 || at.Addr().IsUnspecified() {
		return nil, model.InvalidField("dns-listen",
			"%.80q is not one IP address of this machine with a port; write it as 10.0.0.5:5353", address)
	}
	udp, err := net.ListenPacket("udp", address)
	if err == nil {
		var tcp net.Listener
		if tcp, err = net.Listen("tcp", address); err == nil {
			return &DNSSockets{udp, tcp}, nil
		}
		err = errors.Join(err, udp.Close())
	}
	return nil, model.InvalidField("dns-listen",
		"%v; choose an address of this machine and a free port above 1023", err)
}

// Serve runs a name server on the sockets until ctx ends.
func (d *DNSSockets) Serve(ctx context.Context, names *nameserver.Server) {
	names.Run(ctx, d.udp, d.tcp)
}

// Close does nothing for nil. It may follow Serve, which closes the sockets too.
func (d *DNSSockets) Close() {
	if d != nil {
		_ = d.udp.Close()
		_ = d.tcp.Close()
	}
}

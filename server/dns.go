package server

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/nameserver"
	"github.com/muster-cloud/muster/model"
)

// dnsSockets are the sockets of Options.DNSListen.
type dnsSockets struct {
	udp net.PacketConn
	tcp net.Listener
}

// listenForDNS opens the sockets, or returns nil for an empty address.
func listenForDNS(address string) (*dnsSockets, error) {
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
			return &dnsSockets{udp, tcp}, nil
		}
		err = errors.Join(err, udp.Close())
	}
	return nil, model.InvalidField("dns-listen",
		"%v; choose an address of this machine and a free port above 1023", err)
}

// close may follow serveDNS, which closes the sockets too.
func (d *dnsSockets) close() {
	if d != nil {
		_ = d.udp.Close()
		_ = d.tcp.Close()
	}
}

// serveDNS answers until ctx ends. A server that does not lead refuses queries, so that resolvers ask the next one.
func (s *Server) serveDNS(ctx context.Context) error {
	if s.dns == nil {
		return nil
	}
	answer := func(query *dns.Msg) *dns.Msg {
		if t := s.current.Load(); t != nil && !t.stopping.Load() {
			return t.zone.Answer(query)
		}
		return nil
	}
	nameserver.New(nameserver.Options{Answer: answer}).Run(ctx, s.dns.udp, s.dns.tcp)
	return nil
}

// updateZone keeps the zone up to date until ctx ends.
func (t *term) updateZone(ctx context.Context) error {
	if t.dns != nil {
		t.registry.Traffic().Follow(ctx, t.zone.Apply)
	}
	return nil
}

func (t *term) feedEntries() []*model.Entry {
	all, _ := t.registry.Registrations(model.RegistrationFilter{}, false) // only a filter can be invalid
	return all.Entries
}

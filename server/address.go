package server

import (
	"net"
	"net/http"
	"net/netip"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/routeauth"
)

// noteAgentConnection records at which address an agent on another machine reaches the only server. The agents of
// several servers learn their addresses by themselves.
func (t *leaderTerm) noteAgentConnection(r *http.Request, caller model.Principal) {
	local, isTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if caller.Role != model.NodeAgent || !isTCP || t.membership.Group() != nil {
		return
	}
	address := local.AddrPort().Addr().Unmap()
	if address.IsGlobalUnicast() && address != routeauth.RemoteAddr(r) {
		t.registry.Heartbeats.NoteServerAddress(netip.AddrPortFrom(address, local.AddrPort().Port()))
	}
}

// listAddresses is registry.Options.ListensAt.
func (s *Server) listAddresses() (addresses []netip.AddrPort, isKnown bool) {
	own, isTCP := s.Addr().(*net.TCPAddr)
	ofMachine, err := net.InterfaceAddrs()
	if !isTCP || err != nil || s.membership.Group() != nil {
		return nil, false
	}
	for _, one := range ofMachine {
		network, _ := netip.ParsePrefix(one.String()) // the zero prefix is no global address
		isServed := own.IP.IsUnspecified() || own.AddrPort().Addr().Unmap() == network.Addr()
		if isServed && network.Addr().IsGlobalUnicast() {
			addresses = append(addresses, netip.AddrPortFrom(network.Addr(), own.AddrPort().Port()))
		}
	}
	return addresses, true
}

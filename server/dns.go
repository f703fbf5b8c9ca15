package server

import (
	"context"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/model"
)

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
	s.dns.Serve(ctx, answer)
	return nil
}

// updateZone keeps the zone up to date until ctx ends.
func (t *leaderTerm) updateZone(ctx context.Context) error {
	if t.dns != nil {
		t.registry.Traffic().Follow(ctx, t.zone.Apply)
	}
	return nil
}

func (t *leaderTerm) feedEntries() []*model.Entry {
	all, _ := t.registry.Registrations(model.RegistrationFilter{}, false) // only a filter can be invalid
	return all.Entries
}

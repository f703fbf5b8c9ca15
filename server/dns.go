package server

import (
	"context"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha/dnsrelay"
)

// serveDNS answers at --dns-listen until ctx ends.
func (s *Server) serveDNS(ctx context.Context) error {
	if s.dns != nil {
		s.dns.Serve(ctx, s.dnsRelay().NameServer())
	}
	return nil
}

func (s *Server) dnsRelay() dnsrelay.Relay {
	return dnsrelay.Relay{Membership: s.membership, Answer: s.answerFromZone, AwaitZone: s.awaitZone}
}

func (s *Server) awaitZone(ctx context.Context) {
	if t := s.leading(); t != nil {
		t.zone.Await(ctx)
	}
}

// answerFromZone returns nil if this server does not lead, or does not know the name.
func (s *Server) answerFromZone(query *dns.Msg) *dns.Msg {
	if t := s.current.Load(); t != nil && !t.stopping.Load() {
		return t.zone.Answer(query)
	}
	return nil
}

// updateZone keeps the zone up to date until ctx ends. Without --dns-listen, it begins at a follower's first query.
func (t *leaderTerm) updateZone(ctx context.Context) error {
	if t.dns == nil {
		select {
		case <-t.zone.Needed():
		case <-ctx.Done():
			return nil
		}
	}
	t.registry.Traffic.Follow(ctx, t.zone.Apply)
	return nil
}

func (t *leaderTerm) feedEntries() []*model.Entry {
	all, _ := t.registry.Discovery.Registrations(model.RegistrationFilter{}, false) // only a filter can be invalid
	return all.Entries
}

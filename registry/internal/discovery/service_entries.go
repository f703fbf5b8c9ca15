package discovery

import (
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// ServiceEntries returns the entries that a service has in the discovery feed.
func (r *Area) ServiceEntries(s *model.Service) []*model.Entry {
	return slices.SortedFunc(state.EntriesOwnedBy(r.View(), s.ID), model.CompareEntries)
}

// WhyNoEntry returns why a service has no entry in the discovery feed, or "" if it has one.
func (r *Area) WhyNoEntry(s *model.Service) string {
	switch {
	case r.View().HasEntries(s.ID):
		return ""
	case s.Gone():
		return "it was removed"
	case len(s.RegisterWhenStable) > 0:
		return r.NotRegistered(s)
	case state.HasDefaultEntries(s):
		return whyNoDefaultEntry(s)
	}
	return "its settings ask for no entry"
}

func whyNoDefaultEntry(s *model.Service) string {
	if _, err := netip.ParseAddr(s.Address()); err != nil {
		return "an entry needs an IP address, and its address is a host name"
	}
	if s.Port == 0 {
		return "it has no port"
	}
	if model.CheckRegistrationName("service", model.FeedName(s.Name)) != nil {
		return "its name is not valid in the feed"
	}
	return "an app published the same name when it was registered or last updated"
}

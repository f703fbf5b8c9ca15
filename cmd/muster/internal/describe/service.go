package describe

import (
	"cmp"
	"net"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// FeedPending is the FeedState of a service whose entries are still to be published.
const FeedPending = "pending"

// FeedState says whether a service is in the discovery feed: yes, no, or pending for a healthy service that is about to
// get its entries.
func FeedState(s *client.Service) string {
	isReady := s.Status == model.ServiceRunning && s.Health == model.HealthOK && s.Maintenance == nil
	switch {
	case IsInFeed(s):
		return "yes"
	case isReady && !s.Withheld && len(s.RegisterWhenStable) > 0:
		return FeedPending
	}
	return "no"
}

// IsInFeed reports whether a service has entries.
func IsInFeed(s *client.Service) bool {
	return len(s.RegisterWhenStable) > 0 && s.NoEntryBecause == ""
}

// WhyUnpublished says why the entries that a service asks for are not in the feed, or returns "".
func WhyUnpublished(s *client.Service) string {
	if len(s.RegisterWhenStable) == 0 {
		return ""
	}
	return s.NoEntryBecause
}

// NodeOf returns the id of a service's node, or an empty string if it has none.
func NodeOf(s *client.Service) string {
	if s.Node == nil {
		return ""
	}
	return string(s.Node.ID)
}

// PublishedAddress returns the published address of a service that has the widest audience, and names that audience;
// empty if it has none.
func PublishedAddress(cli *kit.CLI, s *client.Service) string {
	if s.Address != "" {
		return naming.Endpoint(s.Address, s.Port) + " (external)"
	}
	if s.Node == nil || s.Status == model.ServiceRemoved {
		return ""
	}
	published := &model.Service{ServiceSettings: model.ServiceSettings{Port: s.Port}}
	published.SetPorts(s.Ports)
	p := phrase.WidestPort(published, s.Node.PublishAddress)
	if p.Port == 0 {
		return ""
	}
	host, audience := Listener(cli, s, p.Address)
	at := net.JoinHostPort(host, strconv.Itoa(p.Port))
	if p.Protocol != model.TCP {
		at += "/" + strings.ToLower(string(p.Protocol))
	}
	return at + " (" + audience + ")"
}

// Listener returns an address at which a forwarded port of a placed service answers, and who reaches that port. given
// is the address that the port names, or "".
func Listener(cli *kit.CLI, s *client.Service, given string) (host, audience string) {
	return phrase.Listener(cmp.Or(given, s.Node.PublishAddress), cli.ShownAddress(s.Node.Addr))
}

// ReasonOf returns the observed problem, or else the status reason.
func ReasonOf(s *client.Service) string {
	if s.Severity.IsProblem() {
		return cmp.Or(s.Reason, s.StatusReason)
	}
	return s.StatusReason
}

// ServiceState returns the status and, for a running service, its health.
func ServiceState(s *client.Service) string {
	if s.Status == model.ServiceRunning {
		return string(s.Status) + " and " + string(s.Health)
	}
	return string(s.Status)
}

// Restart describes the restart policy; empty for a service that was only registered.
func Restart(s *client.Service) string {
	if s.Announced {
		return ""
	}
	return phrase.Restart(s.Restart)
}

// Registrations describes the entries that a service publishes, separated by commas.
func Registrations(specs []model.RegistrationSpec) string {
	texts := make([]string, len(specs))
	for i, r := range specs {
		texts[i] = registrationText(r)
	}
	return strings.Join(texts, ", ")
}

func registrationText(r model.RegistrationSpec) string {
	text := r.Cluster + "/" + r.Protocol
	if r.Service != "" {
		text += "/" + r.Service
	}
	if r.Address != "" {
		text += " at " + r.Address
	}
	if r.Port != nil {
		text += " port " + strconv.Itoa(*r.Port)
	}
	if len(r.Annotations) > 0 {
		text += " " + output.FormatPairs(r.Annotations)
	}
	return text
}

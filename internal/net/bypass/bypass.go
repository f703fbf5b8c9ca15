package bypass

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
)

// Site has the domains and the published ports of an app or an instance.
type Site struct {
	Owner string // its name in messages
	Hosts []model.Host
	Port  int // of the hosts that have none

	ports []model.PortMapping
}

// Bypass is a way around a restriction.
type Bypass struct{ Message, Fix string }

// AddPorts adds the published ports of a service. defaultTarget is the port of that service.
func (s *Site) AddPorts(ports []model.PortMapping, defaultTarget int) {
	for _, m := range ports {
		m.Target = cmp.Or(m.Target, defaultTarget)
		s.ports = append(s.ports, m)
	}
}

// Find returns the bypasses of each restricted host.
func (s *Site) Find() (found []Bypass) {
	portOf := func(h model.Host) int { return cmp.Or(h.Port, s.Port) }
	for _, h := range s.Hosts {
		if !IsRestricted(h) || h.RedirectTo != "" {
			continue
		}
		if s.isPublished(portOf(h)) {
			found = append(found, Bypass{
				Message: fmt.Sprintf("port %d of %s is also published, without the %s of %s",
					portOf(h), s.Owner, lostRestrictions(h, model.Host{}), h.Name+h.Path),
				Fix: "publish it only at 127.0.0.1, or not at all",
			})
		}
		for _, other := range s.Hosts {
			lost := lostRestrictions(h, other)
			if lost != "" && other.RedirectTo == "" && portOf(other) == portOf(h) && sharesPages(s.Hosts, h, other) {
				found = append(found, Bypass{
					Message: fmt.Sprintf("%s serves pages of %s without its %s", other.Name+other.Path, h.Name+h.Path, lost),
					Fix:     "restrict both",
				})
			}
		}
	}
	return found
}

// IsRestricted reports whether a host has logins, allowed networks or forward authentication.
func IsRestricted(h model.Host) bool { return lostRestrictions(h, model.Host{}) != "" }

// lostRestrictions names the kinds of restriction that h has and other lacks.
func lostRestrictions(h, other model.Host) string {
	if len(other.Withheld) > 0 {
		return ""
	}
	var lost []string
	if len(h.Users) > 0 && len(other.Users) == 0 {
		lost = append(lost, "logins")
	}
	if len(h.AllowFrom) > 0 && len(other.AllowFrom) == 0 {
		lost = append(lost, "allow-from")
	}
	if h.ForwardAuth != "" && other.ForwardAuth == "" {
		lost = append(lost, "forward-auth")
	}
	return strings.Join(lost, " and ")
}

// isPublished reports whether other machines reach a TCP port through a port of the node.
func (s *Site) isPublished(port int) bool {
	return slices.ContainsFunc(s.ports, func(m model.PortMapping) bool {
		return m.Protocol != model.UDP && !strings.HasPrefix(m.Address, "127.") &&
			m.Target <= port && port < m.Target+m.Size()
	})
}

// sharesPages reports whether other leads to paths of the app that h leads to. A longer path of the same name does not
// count: it is a deliberate exception.
func sharesPages(hosts []model.Host, h, other model.Host) bool {
	guarded, open := pathInApp(h), pathInApp(other)
	if !pagecheck.IsBelow(guarded, open) {
		return other.Name != h.Name && pagecheck.IsBelow(open, guarded)
	}
	request := other.Path + strings.TrimPrefix(guarded, open)
	return !slices.ContainsFunc(hosts, func(longer model.Host) bool {
		return longer.Name == other.Name && len(longer.Path) > len(other.Path) && pagecheck.IsBelow(request, longer.Path)
	})
}

func pathInApp(h model.Host) string {
	if h.StripPath {
		return ""
	}
	return h.Path
}

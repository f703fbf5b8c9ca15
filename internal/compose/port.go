package compose

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/muster-cloud/muster/model"
)

func (s *Service) translatePorts() {
	if len(s.spec.Ports) > 2*model.MaxPorts { // each may be listed for IPv4 and for IPv6
		s.refuse(s.key("ports"), "there are more than %d ports; use smaller ranges", model.MaxPorts)
		return
	}
	var ports []model.PortMapping
	for _, given := range s.spec.Ports {
		if m, ok := s.translatePort(given); ok {
			ports = append(ports, m)
			if m.Protocol == model.TCP && s.App.Port == nil {
				s.App.Port = &m.Target
			}
		}
	}
	s.App.Runtime.Ports = joinRanges(ports)
	if s.App.Port == nil && len(s.spec.Expose) > 0 {
		if port, err := strconv.ParseUint(strings.TrimSuffix(s.spec.Expose[0], "/tcp"), 10, 16); err == nil {
			s.App.Port = unlessZero(int(port))
		}
	}
	s.chooseWebPort(ports)
}

// chooseWebPort finds a port for domains if that of the app is for another protocol. The app keeps its port, because
// that is a part of its release.
func (s *Service) chooseWebPort(published []model.PortMapping) {
	if !IsForOtherProtocol(orZero(s.App.Port)) {
		return
	}
	var candidates []int
	for _, text := range s.spec.Expose {
		if port, err := strconv.ParseUint(strings.TrimSuffix(text, "/tcp"), 10, 16); err == nil {
			candidates = append(candidates, int(port))
		}
	}
	for _, m := range published {
		if m.Protocol == model.TCP {
			candidates = append(candidates, m.Target)
		}
	}
	s.WebPort = cmp.Or(slices.DeleteFunc(candidates, IsForOtherProtocol)...)
}

// IsForOtherProtocol reports whether a port is well known for something other than HTTP.
func IsForOtherProtocol(port int) bool {
	switch port {
	case 21, 22, 23, 222, 2022, 2222, 10022, 9418, // FTP, ssh, telnet, git
		25, 110, 143, 465, 587, 993, 995, 1025, // mail
		53, 853, 139, 445, 389, 636, 3890, 514, // DNS, SMB, LDAP, syslog
		1433, 3306, 5432, 6379, 11211, 27017, // databases
		1883, 8883, 4222, 5222, 5269, 5671, 5672, 6667, 6697, 9092, // messages
		554, 1935, 3389, 3478, 5900, 6881, 22000, 25565, 50000, 51413: // media, desktops, peers
		return true
	}
	return false
}

// joinRanges sorts the ports, and restores the ranges that compose-go has split.
func joinRanges(ports []model.PortMapping) (joined []model.PortMapping) {
	slices.SortFunc(ports, func(a, b model.PortMapping) int {
		return cmp.Or(cmp.Compare(a.Protocol, b.Protocol), a.Port-b.Port, a.Target-b.Target)
	})
	for _, m := range ports {
		if last := len(joined) - 1; last >= 0 && continuesRange(joined[last], m) {
			joined[last].Count = joined[last].Size() + 1
		} else {
			joined = append(joined, m)
		}
	}
	return joined
}

func continuesRange(before, m model.PortMapping) bool {
	return before.Port != 0 && m.Port == before.Port+before.Size() && m.Target == before.Target+before.Size() &&
		m.Protocol == before.Protocol && m.Address == before.Address && m.Public == before.Public
}

func (s *Service) translatePort(given types.ServicePortConfig) (m model.PortMapping, ok bool) {
	at := s.key("ports", cmp.Or(given.Published, fmt.Sprint(given.Target)))
	first, _, isRange := strings.Cut(given.Published, "-")
	port, err := strconv.ParseUint(cmp.Or(first, "0"), 10, 16)
	alsoIPv4 := func(other types.ServicePortConfig) bool {
		return other.Published == given.Published && other.Protocol == given.Protocol &&
			!strings.Contains(other.HostIP, ":")
	}
	switch isIPv6 := strings.Contains(given.HostIP, ":"); {
	case err != nil || given.Target == 0 || given.Target > math.MaxUint16:
		s.refuse(at, "target and published have to be ports from 1 to 65535")
		return m, false
	case isIPv6 && slices.ContainsFunc(s.spec.Ports, alsoIPv4):
		s.note(at, "this port is open on IPv4 only; a domain of x-muster also answers on IPv6")
		return m, false
	case isIPv6:
		s.refuse(at, "ports are forwarded on IPv4 only; give an IPv4 address, or none")
		return m, false
	case isRange:
		s.note(at, "the first port of the range is used, and the replicas of a node share it")
	}
	if strings.HasPrefix(given.HostIP, "127.") {
		s.note(at, "unlike under Docker, other projects on its machine reach this port too; to keep "+
			"them out, remove it, and use muster forward")
	}
	var isPublic *bool
	s.decodeKeys(at.To("x-muster"), given.Extensions["x-muster"], map[string]any{"public": &isPublic})
	return model.PortMapping{
		Port:     int(port),
		Target:   int(given.Target),
		Protocol: model.PortProtocol(strings.ToUpper(cmp.Or(given.Protocol, "tcp"))),
		Address:  given.HostIP,
		Public:   orZero(isPublic),
	}, true
}

// checkSharedPorts notes the node ports that several services want. The server refuses them if it has too few nodes.
func (p *Project) checkSharedPorts() {
	owners := map[model.NodePort]*Service{}
	for _, s := range p.Services {
		for _, mapping := range s.App.Runtime.Ports {
			for m := range model.EachPort(mapping) {
				if other := owners[m.NodePort()]; other != nil && other != s && m.Fixed() {
					s.note(s.key("ports", strconv.Itoa(m.Port)),
						"%s has this forwarded port too, so the two need different nodes", other.Name)
				}
				owners[m.NodePort()] = s
			}
		}
	}
}

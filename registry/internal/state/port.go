package state

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
)

// PortRange is the range from which node ports are assigned to services that ask for no certain one.
type PortRange struct {
	From, To int
	Rest     time.Duration // time after the removal of a service in which its port is not assigned again
}

// Rests reports whether a removed service had an assigned port to which clients may still send.
func (p PortRange) Rests(s *model.Service, now time.Time) bool {
	return s.Publish != nil && s.Publish.Port != 0 && !s.FixedPort &&
		s.RemovedAt != nil && now.Sub(*s.RemovedAt) < p.Rest
}

func (p PortRange) String() string { return fmt.Sprintf("%d to %d", p.From, p.To) }

// NoPort returns the status reason of a service for which no node port is free.
func NoPort(p PortRange) string {
	return "every port of its node from " + p.String() +
		" is taken, or rests for " + p.Rest.String() + " after its last service (--address-rest)" +
		": remove services that nobody needs, or widen --publish-from and --publish-to"
}

// published calls yield with each service that has a port of the node, or had one until its removal.
func (v View) published(node model.NodeUID, protocol model.PortProtocol, yield func(*model.Service)) {
	for i := range tableInstance.all(v, byNode, node) {
		for _, s := range v.ServicesOf(i.ID) {
			if s.Publish != nil && s.Publish.Protocol == protocol && s.Publish.Port != 0 {
				yield(s)
			}
		}
	}
}

// FreePort returns the lowest port of the node in the range that is free and does not rest, or 0. After a restore
// from a backup it returns the highest, because services that the backup lacks probably have the lowest.
func (v View) FreePort(node model.NodeUID, protocol model.PortProtocol, of PortRange, now time.Time) int {
	taken := map[int]bool{}
	v.published(node, protocol, func(s *model.Service) {
		if !s.Gone() || of.Rests(s, now) {
			taken[s.Publish.Port] = true
		}
	})
	restored := v.Condition(model.Restored)
	for k := range of.To - of.From + 1 {
		port := of.From + k
		if restored != nil && restored.Status == model.Holds {
			port = of.To - k
		}
		if !taken[port] {
			return port
		}
	}
	return 0
}

// PortHolder returns the service that has the node port, or nil.
func (v View) PortHolder(node model.NodeUID, p model.Published) (found *model.Service) {
	v.published(node, p.Protocol, func(s *model.Service) {
		if !s.Gone() && s.Publish.Port == p.Port {
			found = s
		}
	})
	return found
}

// SharePort reports whether two services may have the same node port.
func SharePort(a, b *model.Service) bool {
	return a.SharedPort() != "" && a.SharedPort() == b.SharedPort()
}

// PortTaken returns a placement constraint for an instance with these services. The constraint returns why a node is
// unsuitable: another service has a port that one of these asks for. PortTaken returns nil when none asks for a port.
func (v View) PortTaken(services []*model.Service) func(*model.Node) string {
	var wanted []*model.Service
	for _, s := range services {
		if s != nil && s.Publish != nil && s.Publish.Port != 0 {
			wanted = append(wanted, s)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	return func(n *model.Node) string {
		for _, s := range wanted {
			if other := v.PortHolder(n.UID, *s.Publish); other != nil && !SharePort(s, other) {
				return fmt.Sprintf("its port %d is that of the service %s", s.Publish.Port, other.ID)
			}
		}
		return ""
	}
}

// PortsOf returns the node ports that the services of an instance have or ask for.
func (v View) PortsOf(id model.InstanceID) (ports []model.Published) {
	for _, s := range v.ServicesOf(id) {
		if s.Publish != nil && s.Publish.Port != 0 {
			ports = append(ports, *s.Publish)
		}
	}
	return ports
}

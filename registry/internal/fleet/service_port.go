package fleet

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// assignNodePorts assigns the requested node ports to a service, and free ones where it requests any.
func (r *Area) assignNodePorts(v View, s *model.Service, i *model.Instance) error {
	if i.NodeUID == "" {
		return nil
	}
	if other, port := v.PortConflict(i.NodeUID, state.ClaimOf(s)); other != nil {
		field, which := "publish.port", "this port"
		if len(s.Runtime.Ports) > 0 {
			field, which = "runtime.ports", "port "+port.String()
		}
		return &model.Error{Code: model.Conflict, Field: field, Message: "the service " + string(other.ID) +
			" already uses " + which + " of the node: choose another port, or omit it to get a free one"}
	}
	if n := v.NodeByUID(i.NodeUID); n != nil {
		if refusal := portRefusal(v, n, s); refusal != "" {
			return model.Errorf(model.Conflict, "node %s: %s", n.ID, refusal)
		}
	}
	if !v.AssignPorts(s, i.NodeUID, r.PortRange(), r.Opts.Now()) {
		return model.Errorf(model.NoCapacity, "%s", state.NoPort(s, r.PortRange()))
	}
	return nil
}

// portTakenError returns the error for a second service with the port of another in the same instance.
func portTakenError(other *model.Service) error {
	advice := "choose another port"
	if other.Status == model.ServiceRemoving {
		advice = "wait until its removal has finished"
	}
	message := fmt.Sprintf("the service %s already uses this port in the instance: %s", other.ID, advice)
	return &model.Error{Code: model.Conflict, Field: "port", Message: message}
}

// portRefusal returns the reason if muster itself needs a port that services request on a node, or "". It skips nil services.
func portRefusal(v View, n *model.Node, services ...*model.Service) string {
	for _, p := range n.ReservedPorts() {
		for _, s := range services {
			if s == nil || !hasPort(s.Ports(), p.NodePort) || keepsReservedPort(v, n, s, p) {
				continue
			}
			refusal := fmt.Sprintf("its port %s is reserved for muster's %s: publish another port", p.NodePort, p.For)
			if p.For == model.ReservedForTunnel {
				refusal += ", or start the agent with another --tunnel-port"
			}
			return refusal
		}
	}
	return hosts.PortRefusal(v, n, services...)
}

func hasPort(mappings []model.PortMapping, p model.NodePort) bool {
	return slices.ContainsFunc(mappings, func(m model.PortMapping) bool {
		isInRange := m.Port <= p.Port && p.Port < m.Port+m.Size()
		return m.Port != 0 && m.NodePort().Protocol == p.Protocol && isInRange
	})
}

// keepsReservedPort reports whether a service or its app had a port before it was reserved. The tunnel's port works for
// such an app on each node that needs no tunnel.
func keepsReservedPort(v View, n *model.Node, s *model.Service, p model.ReservedPort) bool {
	if stored := v.Service(s.ID); stored != nil && state.NodeOf(v.AnyInstance(s.InstanceID)) == n.UID {
		return hasPort(stored.Ports(), p.NodePort)
	}
	if s.Replica == nil || p.For != model.ReservedForTunnel {
		return false
	}
	a := v.App(s.Replica.AppID)
	if a == nil {
		return false
	}
	current := v.Release(a.ID, a.CurrentRelease)
	return current != nil && hasPort(current.Spec.Ports(), p.NodePort)
}

// PortWarnings returns the warnings about the ports of a service to deploy.
func (r *Area) PortWarnings(in model.DeployServiceInput) []model.Warning {
	return in.PortWarnings(r.catalog.FindImage(r.View(), in.Launch().Image))
}

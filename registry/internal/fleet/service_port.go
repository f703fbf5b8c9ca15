package fleet

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// givePort assigns the requested node ports to a service, and free ones where it requests any.
func (r *Area) givePort(v View, s *model.Service, i *model.Instance) error {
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
		if refusal := hosts.PortRefusal(v, n, s); refusal != "" {
			return model.Errorf(model.Conflict, "node %s: %s", n.ID, refusal)
		}
	}
	if !v.AssignPorts(s, i.NodeUID, r.PortRange(), r.Opts.Now()) {
		return model.Errorf(model.NoCapacity, "%s", state.NoPort(s, r.PortRange()))
	}
	return nil
}

// PortWarnings returns the warnings about the ports of a service to deploy.
func (r *Area) PortWarnings(in model.DeployServiceInput) []model.Warning {
	return in.PortWarnings(r.catalog.FindImage(r.View(), in.Launch().Image))
}

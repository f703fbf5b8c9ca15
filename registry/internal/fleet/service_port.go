package fleet

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// givePort assigns the requested node port to a service, or a free one when it requests any.
func (r *Area) givePort(v View, s *model.Service, i *model.Instance) error {
	if s.Publish == nil || i.NodeUID == "" {
		return nil
	}
	p := *s.Publish
	if p.Port == 0 {
		if p.Port = v.FreePort(i.NodeUID, p.Protocol, r.PortRange(), r.Opts.Now()); p.Port == 0 {
			return model.Errorf(model.NoCapacity, "%s", state.NoPort(r.PortRange()))
		}
	} else if other := v.PortHolder(i.NodeUID, p); other != nil && other.ID != s.ID && !state.SharePort(s, other) {
		return &model.Error{Code: model.Conflict, Field: "publish.port", Message: "the service " + string(other.ID) +
			" already uses this port of the node: choose another port, or omit it to get a free one"}
	}
	s.Publish = &p
	return nil
}

package state

import (
	"time"

	"github.com/muster-cloud/muster/model"
)

// FreePort returns the node port that the next service would get, or 0 if none is free.
//
// Deprecated: Use AssignPorts, which handles several ports.
func (v View) FreePort(node model.NodeUID, protocol model.PortProtocol, of PortRange, now time.Time) int {
	s := &model.Service{Publish: &model.Published{Protocol: protocol}}
	v.AssignPorts(s, node, of, now)
	return s.Publish.Port
}

// PortHolder returns a service that has the node port, or nil.
//
// Deprecated: Use PortConflict, which handles several ports.
func (v View) PortHolder(node model.NodeUID, p model.Published) *model.Service {
	holder, _ := v.PortConflict(node, ClaimOf(&model.Service{Publish: &p}))
	return holder
}

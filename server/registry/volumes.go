package registry

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// VolumeOwner returns the path of the app that owns a volume, or "".
func (s Seen) VolumeOwner(o *model.Volume) string { return s.r.Volumes.VolumeOwner(s.scope, o) }

// LastVolumeBackup returns the newest backup of a volume, or nil.
func (s Seen) LastVolumeBackup(o *model.Volume) *model.VolumeBackup {
	return s.r.Volumes.LastVolumeBackup(s.scope, o)
}

// InstanceWarnings warns of each volume of an app to which an instance outside of apps can write, and of
// an anonymous one that a one-off command shares with a running replica. It also names the ways around the
// restrictions of the instance's domains.
func (s Seen) InstanceWarnings(i *model.Instance) (warnings []model.Warning) {
	v := s.view()
	if services := v.ServicesOf(i.ID); len(services) > 0 && services[0].OneOff() {
		return apps.OneOffWarnings(v, services[0])
	}
	return append(s.r.Volumes.InstanceWarnings(s.scope, i), hosts.InstanceWarnings(v, i)...)
}

// FillState returns what a client needs to plan the next fill of a volume.
func (r *Registry) FillState(ctx context.Context, volume string, question []byte) (*model.FillState, error) {
	state, err := r.AgentCalls.FillState(ctx, volume, question)
	if err == nil && len(question) == 0 {
		state.Manifest, err = r.Catalog.ManifestWith(ctx, volume, model.VolumeFill.LastingParts)
	}
	return state, err
}

// NewServiceWarnings returns the warnings of the maintenances that have taken in a service, which may be nil, and of the
// instance that was launched for it.
func (s Seen) NewServiceWarnings(service *model.Service) []model.Warning {
	v := s.r.ViewOf(s.scope)
	warnings := explain.MaintenanceWarnings(v, service)
	if service == nil || !service.OwnsInstance || v.Instance(service.InstanceID) == nil {
		return warnings
	}
	return append(warnings, s.InstanceWarnings(v.Instance(service.InstanceID))...)
}

package registry

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/resources/hosts"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Volumes returns a page of the volumes in order of their name.
func (s Seen) Volumes(nodeID *string, page model.PageInput) (*model.VolumeConnection, error) {
	return s.r.Volumes.Volumes(s.scope, nodeID, page)
}

// VolumeOwner returns the path of the app that owns a volume, or "".
func (s Seen) VolumeOwner(o *model.Volume) string { return s.r.Volumes.VolumeOwner(s.scope, o) }

// LastVolumeBackup returns the newest backup of a volume, or nil.
func (s Seen) LastVolumeBackup(o *model.Volume) *model.VolumeBackup {
	return s.r.Volumes.LastVolumeBackup(s.scope, o)
}

// VolumeRecord returns the record of a volume, or nil.
func (s Seen) VolumeRecord(name string) *model.VolumeRecord {
	return s.r.Volumes.VolumeRecord(s.scope, name)
}

// VolumeRecords returns a page of the records in order of their name.
func (s Seen) VolumeRecords(page model.PageInput) (*model.VolumeRecordConnection, error) {
	return s.r.Volumes.VolumeRecords(s.scope, page)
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

// OwnedVolumes returns the names of the existing volumes that belong to a persistent instance, sorted.
func (s Seen) OwnedVolumes(i *model.Instance) []string {
	return volumes.OwnedBy(s.view(), i)
}

// PlanMounts returns a warning for each volume of another persistent instance among some mounts. INVALID: a mount is.
func (s Seen) PlanMounts(in model.PlanMountsInput) ([]model.Warning, error) {
	return volumes.PlanMounts(s.view(), in)
}

// FillState returns what a client needs to plan the next fill of a volume.
func (r *Registry) FillState(ctx context.Context, volume string, question []byte) (*model.FillState, error) {
	state, err := r.AgentCalls.FillState(ctx, volume, question)
	if err == nil && len(question) == 0 {
		state.Manifest, err = r.Catalog.ManifestWith(ctx, volume, model.VolumeFill.LastingParts)
	}
	return state, err
}

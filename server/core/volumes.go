package core

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Volumes returns a page of the volumes in order of their name.
func (s Seen) Volumes(nodeID *string, page model.PageInput) (*model.VolumeConnection, error) {
	return s.r.Volumes.Volumes(s.scope, nodeID, page)
}

// VolumeRecord returns the record of a volume, or nil.
func (s Seen) VolumeRecord(name string) *model.VolumeRecord {
	return s.r.Volumes.VolumeRecord(s.scope, name)
}

// VolumeRecords returns a page of the records in order of their name.
func (s Seen) VolumeRecords(page model.PageInput) (*model.VolumeRecordConnection, error) {
	return s.r.Volumes.VolumeRecords(s.scope, page)
}

// OwnedVolumes returns the names of the existing volumes that belong to a persistent instance, sorted.
func (s Seen) OwnedVolumes(i *model.Instance) []string {
	return volumes.OwnedBy(s.view(), i)
}

// PlanMounts returns a warning for each volume of another persistent instance among some mounts. INVALID: a mount is.
func (s Seen) PlanMounts(in model.PlanMountsInput) ([]model.Warning, error) {
	return volumes.PlanMounts(s.view(), in)
}

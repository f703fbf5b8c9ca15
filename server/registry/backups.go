package registry

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/platform/data/restores"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// VolumeJob returns a job, or nil.
func (s Seen) VolumeJob(id string) *model.VolumeJob { return s.r.Backups.VolumeJob(s.scope, id) }

// VolumeJobs returns a page of the jobs, oldest first.
func (s Seen) VolumeJobs(page model.PageInput) (*model.VolumeJobConnection, error) {
	return s.r.Backups.VolumeJobs(s.scope, page)
}

// RestoreWarnings says what the apps may do on the data that a job of RestoreVolume puts in place.
func (r *Registry) RestoreWarnings(j *model.VolumeJob) []model.Warning {
	return restores.RestoreWarnings(r.View(), j)
}

// BackupPolicyOf returns how the volumes of an app are backed up, with the cluster's default schedule.
func (r *Registry) BackupPolicyOf(a *model.App) *model.BackupPolicy {
	return backups.PolicyOf(r.View(), a)
}

// UnsavedFillParts returns the ids of the files that updates have put into volumes since their last backups.
func (r *Registry) UnsavedFillParts() []string { return volumes.UnsavedFillParts(r.View()) }

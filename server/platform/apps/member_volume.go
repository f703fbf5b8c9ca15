package apps

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// AnonymousMounts returns the mounts of a replica whose volumes nobody has named: those for the VOLUME paths of its
// image, and those that a Compose file names after the service and the path.
func AnonymousMounts(a *model.App, release *model.Release, number int) []model.VolumeMount {
	mounts := volumes.OwnMounts(a, release, number)
	for _, m := range release.Spec.Volumes {
		names := func(service string) bool { return m.Name == model.ProjectVolumeName(a.Project, service+m.Path) }
		if names(a.Name) || slices.ContainsFunc(release.Spec.Runtime.Aliases, names) {
			mounts = append(mounts, m)
		}
	}
	return mounts
}

// addRefreshedVolumes lets the anonymous volumes of a project's replica follow its image, if its node can do that. This
// is no part of the release, so that an upgrade changes none.
func addRefreshedVolumes(a *model.App, release *model.Release, s *model.Service, n *model.Node) {
	if a.Member == nil {
		return
	}
	names := volumes.NamesOf(AnonymousMounts(a, release, s.Replica.Number))
	if s.Replica.Number > 0 && len(names) > 0 && supports(n, model.Runtime{RefreshVolumes: names}) {
		s.Runtime.RefreshVolumes = slices.Concat(s.Runtime.RefreshVolumes, names)
	}
}

// StopForRenewal ends the replicas of a member whose volumes are to be renewed. It spares those that a running
// migration needs, so the caller repeats it until the volumes are free.
func (r *Area) StopForRenewal(v View, w *Writes, a *model.App) {
	if len(a.Member.Renews) == 0 {
		return
	}
	for s := range v.ReplicasOf(a.ID) {
		if !isNeededByMigration(v, a, s) {
			r.services.BeginRemoval(v, w, s, "its anonymous volumes are renewed")
		}
	}
}

// isNeededByMigration is false for a broken replica, because the migration may be waiting for its replacement.
func isNeededByMigration(v View, a *model.App, s *model.Service) bool {
	for _, m := range RunningMigrations(v, a.Project) {
		isInUse := m.Uses(v, a) && discovery.WhyUnhealthy(v, s) == ""
		if isInUse || m.Service.ID == s.ID {
			return true
		}
	}
	return false
}

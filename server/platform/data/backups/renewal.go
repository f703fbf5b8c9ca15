package backups

import (
	"slices"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// RenewVolumes has volumes set aside once nothing uses them, so that their next users start with new ones. The caller
// repeats it until it reports that the names are free.
func (r *Area) RenewVolumes(v View, w *Writes, names []string) (areFree bool) {
	if slices.ContainsFunc(names, func(name string) bool { return isBusyVolume(v, name) }) {
		return false
	}
	areFree = true
	nextJob := NextJobID(v, 0)
	for _, name := range names {
		for n := range volumes.NodesWithVolumes(v) {
			if n.HasVolume(name) && !n.VolumeIdentity(name).Empty {
				areFree = false
			}
		}
		r.jobs.GiveUp(v, w, name, nextJob)
	}
	return areFree
}

// isBusyVolume reports whether an instance or a job uses a volume, or a node has yet to delete it.
func isBusyVolume(v View, name string) bool {
	for n := range volumes.NodesWithVolumes(v) {
		isMounted := n.HasVolume(name) && base.Count(volumes.UsersOf(v, n.UID, name)) > 0
		isInJob := claims.IsHeld(v, claims.Discard, claims.Directory(n.UID, name))
		if isMounted || isInJob || slices.Contains(n.RemovingVolumes, name) {
			return true
		}
	}
	return false
}

package nspawn

import (
	"path"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// outermostFirst returns the indexes of mounts, ordered so that a part of a volume comes before the subpaths in it.
func outermostFirst(mounts []model.VolumeMount) []int {
	indexes := make([]int, len(mounts))
	for n := range indexes {
		indexes[n] = n
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return len(mounts[a].Subpath) - len(mounts[b].Subpath) })
	return indexes
}

// subpathsIn returns the paths at which a mount shows the subpaths of other mounts.
func subpathsIn(outer model.VolumeMount, mounts []model.VolumeMount) (paths []string) {
	for _, m := range mounts {
		if m.Overlaps(outer) && len(m.Subpath) > len(outer.Subpath) {
			paths = append(paths, path.Join(outer.Path, m.Subpath[len(outer.Subpath):]))
		}
	}
	return paths
}

package nspawn

import (
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// volumeGrants returns the grants for a process that starts in a machine.
func (d *Driver) volumeGrants(
	r machine.Record, p machine.Progress, ref driver.ProcessRef,
) ([]machine.VolumeGrant, error) {
	writable := func(v model.VolumeMount) bool { return v.Name != "" && !v.ReadOnly && v.Tmpfs == "" }
	if !slices.ContainsFunc(r.Spec.Volumes, writable) || len(r.Binds) != len(r.Spec.Volumes) {
		return nil, nil
	}
	machines, _, err := d.statuses()
	if err != nil {
		return nil, err
	}
	processes, err := d.serviceNames(ref.Machine + ".")
	if err != nil {
		return nil, err
	}
	hasNeighbour := slices.ContainsFunc(processes, func(name string) bool {
		return machine.RefOf(name) != ref && !d.serviceAt(machine.RefOf(name)).Has("exit.json")
	})
	var mounts []string
	for _, b := range r.AllBinds() {
		mounts = append(mounts, b.At)
	}
	var grants []machine.VolumeGrant
	// Subpaths come first: until then, their files would be data of another user in the rest of the volume.
	for _, n := range slices.Backward(outermostFirst(r.Spec.Volumes)) {
		v := r.Spec.Volumes[n]
		if !writable(v) {
			continue
		}
		same := func(other model.VolumeMount) bool { return writable(other) && other.Overlaps(v) }
		shared := hasNeighbour || slices.ContainsFunc(machines, func(m driver.Status) bool {
			return m.Spec.Machine != ref.Machine && m.State != driver.Exited &&
				slices.ContainsFunc(m.Spec.Volumes, same)
		})
		points := slices.Concat(mounts, subpathsIn(v, r.Spec.Volumes), linkedMountsIn(v, p.MountTargets))
		grants = append(grants, machine.VolumeGrant{
			Bind:   r.Binds[n],
			Image:  machine.Rootfs(r.Root),
			Mounts: points,
			Shared: shared,
			Lower:  r.Lower,
		})
	}
	return grants, nil
}

// linkedMountsIn returns the paths at which a mount shows the mount points that links have led into it.
func linkedMountsIn(outer model.VolumeMount, targets map[string]string) (paths []string) {
	top, isMounted := targets[outer.Path]
	for _, target := range targets {
		if below, found := strings.CutPrefix(target, top+"/"); found && isMounted {
			paths = append(paths, path.Join(outer.Path, below))
		}
	}
	return paths
}

// GrantVolumes implements driver.VolumeGrants.
func (d *Driver) GrantVolumes(ctx context.Context, ref driver.ProcessRef, user string, notes io.Writer) error {
	r, _, err := d.planService(ctx, driver.ProcessSpec{ProcessRef: ref, User: user})
	if err == nil {
		r.GrantVolumes(notes)
	}
	return err
}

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

package backups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// group is a list of replicas and jobs, which need not run.
type group []volumes.Set

// replicaOf returns a replica of an app's target with its volumes.
func replicaOf(v View, a *model.App, number int) volumes.Set {
	release := v.Release(a.ID, cmp.Or(a.TargetRelease, a.LatestRelease))
	names := volumes.NamesOf(slices.Concat(release.Spec.Volumes, volumes.OwnMounts(a, release, number)))
	return volumes.Set{App: a, Release: release, Number: number, Mounted: names, BackedUp: names}
}

// projectGroup returns the replicas of a project, at least one of each app, and then its jobs with volumes. NOT_FOUND:
// it has neither.
func projectGroup(v View, project string) (all group, err error) {
	for a := range v.Apps() {
		if !strings.EqualFold(a.Project, project) || a.Desired == model.WantTerminated {
			continue
		}
		for number := range max(a.Replicas, 1) {
			all = append(all, replicaOf(v, a, number+1))
		}
	}
	all = append(all, volumes.JobSetsOf(v, project)...)
	if len(all) == 0 {
		return nil, model.Errorf(model.NotFound, "there are no apps in a project %q: see muster project list", project)
	}
	return all, nil
}

// volumeNames returns the volumes of the replicas, sorted.
func (g group) volumeNames() (names []string) {
	for _, set := range g {
		names = append(names, set.Mounted...)
	}
	return core.Sorted(names)
}

// apps returns the apps of the replicas, each once.
func (g group) apps() (all []*model.App) {
	for _, set := range g {
		if set.App != nil && !slices.Contains(all, set.App) {
			all = append(all, set.App)
		}
	}
	return all
}

// linked splits the replicas with volumes into groups that share volumes, also indirectly, and so need one node.
func (g group) linked() (groups []group) {
	for _, set := range g {
		if len(set.Mounted) == 0 {
			continue
		}
		var joined group
		var others []group
		for _, other := range groups {
			if other.mountsAny(set.Mounted) {
				joined = append(joined, other...)
			} else {
				others = append(others, other)
			}
		}
		groups = append(others, append(joined, set))
	}
	return groups
}

func (g group) mountsAny(names []string) bool {
	return slices.ContainsFunc(g, func(set volumes.Set) bool {
		return slices.ContainsFunc(set.Mounted, func(name string) bool { return slices.Contains(names, name) })
	})
}

// groupAround returns the replicas that are linked to a set of an applied project, if other apps are among them.
// Apps that were deployed one by one are also backed up and recovered one by one.
func groupAround(v View, set volumes.Set) group {
	if set.App == nil || set.App.Member == nil {
		return nil
	}
	all, _ := projectGroup(v, set.App.Project) // none while the app is being removed
	for _, g := range all.replicas().linked() {
		if g.mountsAny(set.Mounted) && len(g.apps()) > 1 {
			return g
		}
	}
	return nil
}

// hostPaths returns the mounts of a release that show data of the node.
func hostPaths(release *model.Release) []model.VolumeMount {
	return slices.DeleteFunc(slices.Clone(release.Spec.Volumes),
		func(m model.VolumeMount) bool { return m.HostPath == "" || model.IsTimeZoneFile(m.HostPath) })
}

// warnHostPath is the code of the warning that a backup, recovery or move leaves out a host path.
const warnHostPath = "HOST_PATH_LEFT_OUT"

// hostPathWarnings returns a warning for each host path of the replicas. effect continues "which".
func (g group) hostPathWarnings(effect, acknowledge string) []model.Warning {
	warnings := []model.Warning{}
	for _, set := range g.replicas() {
		for _, m := range hostPaths(set.Release) {
			warning := model.Warning{
				Code:        warnHostPath,
				Message:     core.AppPath(set.App) + " mounts the host path " + m.HostPath + ", which " + effect,
				Avoid:       "keep these files in a volume",
				Acknowledge: acknowledge,
			}
			if !slices.Contains(warnings, warning) {
				warnings = append(warnings, warning)
			}
		}
	}
	return warnings
}

// presentReplicas returns the services of a replica whose instances have not ended.
func presentReplicas(v View, app model.AppID, number int) (present []*model.Service) {
	for s := range v.ReplicasOf(app) {
		if i := v.AnyInstance(s.InstanceID); s.Replica.Number == number && i != nil && i.Status != model.Terminated {
			present = append(present, s)
		}
	}
	return present
}

// liveReplica returns the newest service of a replica that is not being removed, and its node; nil if there is none.
func liveReplica(v View, app model.AppID, number int) (*model.Service, *model.Node) {
	for _, s := range slices.Backward(presentReplicas(v, app, number)) {
		if i := v.AnyInstance(s.InstanceID); !core.IsEnding(s, i) && v.NodeByUID(i.NodeUID) != nil {
			return s, v.NodeByUID(i.NodeUID)
		}
	}
	return nil, nil
}

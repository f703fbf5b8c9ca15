package apps

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/scheduler"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// recordBindHome notes in a, which must be a copy, where the first replica of its current release writes to bind
// mounts. A release that is still being rolled out doesn't count, because it may fail on a node that lacks the paths.
func (o *observedApp) recordBindHome(v View, a *model.App) {
	for _, r := range o.state.Have {
		if r.Number != 1 || r.Release != a.CurrentRelease || !stays(r) {
			continue
		}
		if home := volumes.BindHomeOf(v.AnyInstance(o.services[r.ID].InstanceID)); home != nil {
			a.BindHome = home
		}
	}
}

// nodeOfBindMounts returns the node on which a new instance of an app finds the data of its bind mounts, and one such
// mount. It returns nil if they don't decide: for a Compose service, which follows its group, for several replicas,
// which spread, and for an app that follows its volumes or was recovered from that node.
func nodeOfBindMounts(v View, a *model.App, release *model.Release, i *model.Instance) (*model.Node, string) {
	if a.BindHome == nil || a.Member != nil || a.Replicas > 1 || !release.Tied() {
		return nil, ""
	}
	node, path := volumes.NodeOfBindHome(v, a.BindHome, i)
	if node == nil || projects.IsRecoveredFrom(v, a, node) {
		return nil, ""
	}
	named := volumes.NamesOf(slices.Concat(release.Spec.Volumes, volumes.OwnMounts(a, release, 1)))
	if projects.NodeOfVolumes(v, named...) != "" {
		return nil, ""
	}
	return node, path
}

// followBindMounts keeps a new instance of an app on the node of its bind mounts, even if that node is cordoned.
func followBindMounts(
	v View, a *model.App, release *model.Release, i *model.Instance, need scheduler.Ask,
) scheduler.Ask {
	if node, _ := nodeOfBindMounts(v, a, release, i); node != nil {
		need.Pinned, need.DespiteCordon = node.UID, fleet.TakesReplicasBack(node)
	}
	return need
}

// bindMountAdvice continues the reason why a replica doesn't fit on the node of its bind mounts. Otherwise it is "".
func (p *Placer) bindMountAdvice(v View, release *model.Release, i *model.Instance) string {
	node, path := nodeOfBindMounts(v, p.app, release, i)
	if node == nil {
		return ""
	}
	return ", and it has the app's data in " + path + ". To use that path of another node, run muster deploy " +
		model.AppPath(p.app.Project, p.app.Name) + " --node NODE"
}

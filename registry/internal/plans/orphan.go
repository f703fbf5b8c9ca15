package plans

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/projects"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

const (
	pruneCommands = "muster compose up --remove-orphans or muster up --prune"
	removeOrphan  = "run " + pruneCommands + ", which removes %[1]s first and keeps its volumes"
)

// checkOrphans refuses a release that newly takes the data or a port of an app that has left the file, as after a
// renaming. before is nil for a new app.
func (c *change) checkOrphans(v View, before *model.App, release *model.Release) error {
	for _, old := range c.orphans {
		if old.HasCompleted() || volumes.IsIdle(v, old) {
			continue
		}
		for _, m := range release.Spec.Volumes {
			if !m.ReadOnly && projects.WritesTo(v, old, m) && !projects.WritesTo(v, before, m) {
				return model.Errorf(model.Conflict, "the service %s is no longer in the file, but still has %s, and "+
					"two writers destroy a database: "+removeOrphan, old.Name, m.Name+m.HostPath)
			}
		}
		if release.Spec.NodeID != nil || len(release.Spec.NodeSelector) > 0 || runningNode(v, old) == "" {
			continue
		}
		taken, own := fixedPorts(v, old), fixedPorts(v, before)
		for p := range model.EachPort(release.Spec.Ports()...) {
			if taken[p.NodePort()] && !own[p.NodePort()] {
				return model.Errorf(model.Conflict, "the service %s is no longer in the file, but still has "+
					"the forwarded port %s: "+removeOrphan, old.Name, p.NodePort())
			}
		}
	}
	return nil
}

// checkHostsOfOrphans refuses a member that takes a host of an app that has left the file.
func (c *change) checkHostsOfOrphans(v View, m *member) error {
	for _, old := range c.orphans {
		for _, h := range hosts.Of(v, old.ID) {
			if key := h.Name + h.Path; indexOfHost(m.App.Hosts, key) >= 0 {
				return model.Errorf(model.Conflict, "the service %s is no longer in the file, "+
					"but still has the domain %s: "+removeOrphan, old.Name, key)
			}
		}
	}
	return nil
}

// fixedPorts returns the node ports that an app, which may be nil, asks for.
func fixedPorts(v View, a *model.App) map[model.NodePort]bool {
	ports := map[model.NodePort]bool{}
	if a != nil {
		for p := range model.EachPort(projects.LastRelease(v, a).Spec.Ports()...) {
			ports[p.NodePort()] = p.Fixed()
		}
	}
	return ports
}

// pruneAdvice continues the reason why an app fits on no node.
func (c *change) pruneAdvice() string {
	if len(c.orphans) == 0 {
		return ""
	}
	return ". " + pruneCommands + " frees the capacity and the ports of " + core.JoinFunc(c.orphans, ", ", core.AppPath)
}

// RemoveApps begins to remove apps, and adds them to a plan.
func (r *Area) RemoveApps(v View, w *Writes, all []*model.App, plan *model.ProjectPlan, reason string) error {
	for _, a := range all {
		if o := claims.Holder(v, claims.Change, claims.Apps(a)); o != nil && o.Kind != model.OperationUndo {
			return o.Refusal() // an undo prunes apps itself
		}
		plan.Apps = append(plan.Apps, model.PlannedApp{Name: a.Name, Action: model.ActionRemove})
		if a.Desired != model.WantTerminated {
			next := a.Clone()
			next.Desired = model.WantTerminated
			r.uses.Apps.WriteChangedApp(w, next, reason)
		}
	}
	return nil
}

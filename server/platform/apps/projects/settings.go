package projects

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Close closes a project, which need not have apps yet. CONFLICT: a node could not protect one of its instances.
func (r *Area) Close(ctx context.Context, name string) (*model.Project, int64, error) {
	return r.changeSettings(ctx, name, "closed", func(v View, p *model.Project) error {
		p.Closed = true
		return CheckClosable(v, p.Name)
	})
}

// CheckClosable returns CONFLICT if a node could not protect an instance of a project, whose name is in lower case.
func CheckClosable(v View, project string) error {
	for _, i := range instancesOf(v, project) {
		n := v.NodeByUID(i.NodeUID)
		if n == nil || !n.Live() {
			continue
		}
		if missing := base.MissingFeature(n, base.FilterFeatures(v, true)); missing != "" {
			return model.Errorf(model.Conflict, "instance %s of %s is on node %s, and %s", i.ID, project, n.ID, missing)
		}
	}
	return nil
}

// Open opens a project. NOT_FOUND: it has neither apps nor settings.
func (r *Area) Open(ctx context.Context, name string) (*model.Project, int64, error) {
	return r.changeSettings(ctx, name, "opened", func(v View, p *model.Project) error {
		p.Closed = false
		return requireProject(v, p.Name)
	})
}

// Isolate isolates a project or ends its isolation. CONFLICT: it has apps or instances, or the cluster is a drill. So an
// instance is isolated for all of its life or never, on which nodes rely.
func (r *Area) Isolate(ctx context.Context, name string, isolated bool) (*model.Project, int64, error) {
	reason := "isolated"
	if !isolated {
		reason = "its isolation was turned off"
	}
	return r.changeSettings(ctx, name, reason, func(v View, p *model.Project) error {
		switch {
		case p.Isolated == isolated:
			return requireProject(v, p.Name)
		case base.IsDrill(v):
			return model.Errorf(model.Conflict, "this cluster is a drill, whose projects stay isolated: "+
				"to serve from the backup, recover it on a blank machine without --drill")
		case IsInUse(v, p.Name):
			return model.Errorf(model.Conflict, "the isolation of %s cannot change while it has apps or instances: "+
				"remove them first, or use a new project", p.Name)
		}
		p.Isolated = isolated
		return nil
	})
}

// Allow changes who may connect to a closed project. NOT_FOUND: it has neither apps nor settings, or a caller to remove
// is not in its list.
func (r *Area) Allow(ctx context.Context, in model.AllowProjectInput) (*model.Project, int64, error) {
	if err := in.Validate(); err != nil {
		return nil, 0, err
	}
	return r.changeSettings(ctx, in.Name, "its allowed callers were changed", func(v View, p *model.Project) error {
		if err := requireProject(v, p.Name); err != nil {
			return err
		}
		p.Allowed = append([]string{}, state.NormalizeNames(slices.Concat(p.Allowed, maskNetworks(in.Add)))...)
		for _, caller := range state.NormalizeNames(maskNetworks(in.Remove)) {
			k := slices.Index(p.Allowed, caller)
			if k < 0 {
				return model.Errorf(model.NotFound, "%s is not in the list of %s: see muster project show %[2]s",
					caller, p.Name)
			}
			p.Allowed = slices.Delete(p.Allowed, k, k+1)
		}
		if len(p.Allowed) > model.MaxAllowed {
			return model.InvalidField("add", "a project can allow %d callers; name projects instead of their apps",
				model.MaxAllowed)
		}
		return nil
	})
}

// maskNetworks gives each network among callers one spelling.
func maskNetworks(callers []string) []string {
	callers = slices.Clone(callers)
	for k, caller := range callers {
		if network, ok := model.CallerNetwork(caller); ok {
			callers[k] = network.String()
		}
	}
	return callers
}

func requireProject(v View, name string) error {
	if !isListed(v, name) {
		return model.Errorf(model.NotFound, "there is no project %q: see muster project list", name)
	}
	return nil
}

// changeSettings commits what edit changes in a copy of the settings. Default settings are not stored.
func (r *Area) changeSettings(
	ctx context.Context, name, reason string, edit func(View, *model.Project) error,
) (*model.Project, int64, error) {
	if err := cmp.Or(base.RequireAllNodes(ctx), model.CheckProjectName("name", name)); err != nil {
		return nil, 0, err
	}
	return r.core.MutateObject(ctx, func(v View, w *state.Writes) (*model.Project, error) {
		before := SettingsOf(v, name)
		p := new(*before)
		err := edit(v, p)
		// A pool's instances come and go. Without the record, the next first one would close the project again.
		isNeeded := p.Closed || p.Isolated || len(p.Allowed) > 0 || p.Applied != nil || state.HasPlainObjects(v, p.Name)
		switch {
		case err != nil:
			return p, err
		case !isNeeded:
			base.Projects.Delete(v, w, p.Name, reason)
			return p, nil
		case p.Closed == before.Closed && p.Isolated == before.Isolated && slices.Equal(p.Allowed, before.Allowed):
			return p, nil
		}
		return p, base.Projects.Put(w, p.Name, p, SealedOf(v, p.Name), reason)
	})
}

// SealedOf returns the sealed part of a project, or nil. Each write of the project has to pass it on.
func SealedOf(v View, project string) []byte {
	return base.ValueOrZero(base.Projects.Row(v, SettingsOf(v, project).Name)).Sealed
}

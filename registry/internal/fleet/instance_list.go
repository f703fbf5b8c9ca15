package fleet

import (
	"cmp"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Instance returns the instance, or nil when there is none.
func (r *Area) Instance(scope state.Scope, id model.InstanceID) *model.Instance {
	return r.ViewOf(scope).Instance(id)
}

// Instances returns a page of the instances in order of their number.
func (r *Area) Instances(
	scope state.Scope, f *model.InstanceFilter, page model.PageInput,
) (*model.InstanceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	v := r.ViewOf(scope)
	f, err = ResolveInstanceFilter(v, f)
	if err != nil {
		return nil, err
	}
	all := listedInstances(v, f, v.Instances())
	c := &model.InstanceConnection{Edges: []*model.InstanceEdge{}, Count: func() int { return core.Count(all) }}
	add := func(cursor string, i *model.Instance) {
		c.Edges = append(c.Edges, &model.InstanceEdge{Cursor: cursor, Node: i})
	}
	if page.OrderBy != nil {
		c.PageInfo, err = core.TakeOrderedPage(model.KindInstance, all, page, add)
		return c, err
	}
	after, err := core.ParseCursor(page.After, naming.IsInstanceID)
	if err != nil {
		return nil, err
	}
	id := model.InstanceID(after)
	rest := state.Where(listedInstances(v, f, v.InstancesFrom(id)), func(i *model.Instance) bool {
		return after == "" || slices.Compare(state.InstanceNumber(i.ID), state.InstanceNumber(id)) > 0
	})
	key := func(i *model.Instance) string { return string(i.ID) }
	taken, info := core.TakePage(rest, limit, after, key)
	for _, i := range taken {
		add(core.EdgeCursor(key(i)), i)
	}
	c.PageInfo = info
	return c, nil
}

// listedInstances walks the instances that match a resolved filter. It reads candidates only if no index fits.
func listedInstances(v View, f *model.InstanceFilter, candidates iter.Seq[*model.Instance]) iter.Seq[*model.Instance] {
	if f != nil && f.NodeUID != "" {
		candidates = v.InstancesOn(f.NodeUID)
	} else if f != nil && f.Name != nil && !naming.IsInstanceID(*f.Name) {
		candidates = v.InstancesNamed(*f.Name)
	}
	ofProject := f != nil && f.Project != nil
	return state.Where(candidates, func(i *model.Instance) bool {
		return f.Matches(i) && (ofProject || !state.IsOfTestRestore(v, i.AppPath))
	})
}

// ResolveInstanceFilter replaces the node id of a filter by the node's uid.
func ResolveInstanceFilter(v View, f *model.InstanceFilter) (*model.InstanceFilter, error) {
	if f == nil || f.NodeID == nil && f.Project == nil {
		return f, nil
	}
	uid, err := core.ResolveNodeUID(v, f.NodeID)
	if err != nil {
		return nil, err
	}
	resolved := *f
	resolved.NodeUID = cmp.Or(uid, f.NodeUID)
	if f.Project != nil {
		project := model.ProjectName(*f.Project)
		resolved.InProject = func(i *model.Instance) bool { return project != "" && ProjectOfInstance(v, i) == project }
	}
	return &resolved, nil
}

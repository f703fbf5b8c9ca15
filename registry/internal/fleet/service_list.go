package fleet

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Service returns the service, or nil when there is none.
func (r *Area) Service(scope state.Scope, id model.ServiceID) *model.Service {
	return r.ViewOf(scope).Service(id)
}

// Services returns a page of the services in order of their number.
func (r *Area) Services(
	scope state.Scope, f *model.ServiceFilter, page model.PageInput,
) (*model.ServiceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	v := r.ViewOf(scope)
	if f, err = core.WithInstanceID(v, f); err != nil {
		return nil, err
	}
	matches, err := ServiceMatcher(v, f)
	if err != nil {
		return nil, err
	}
	all := v.Services()
	if f != nil && f.InstanceID != nil {
		all = state.Where(slices.Values(v.ServicesOf(*f.InstanceID)), v.SeesService)
	} else if f != nil && f.Name != nil {
		all = v.ServicesNamed(*f.Name)
	} else if f != nil && f.NodeID != nil {
		uid, _ := core.ResolveNodeUID(v, f.NodeID) // ServiceMatcher has returned its error
		all = slices.Values(servicesOn(v, uid))
	}
	if f == nil || f.Project == nil && f.InstanceID == nil {
		all = state.Where(all, func(o *model.Service) bool { return !state.RunsTestRestore(v, o.InstanceID) })
	}
	listed := state.Where(all, matches)
	c := &model.ServiceConnection{Edges: []*model.ServiceEdge{}, Count: func() int { return core.Count(listed) }}
	add := func(cursor string, o *model.Service) {
		c.Edges = append(c.Edges, &model.ServiceEdge{Cursor: cursor, Node: o})
	}
	if page.OrderBy != nil {
		c.PageInfo, err = core.TakeOrderedPage(model.KindService, listed, page, add)
		return c, err
	}
	after, err := core.ParseCursor(page.After, naming.IsServiceID)
	if err != nil {
		return nil, err
	}
	rest := state.Where(all, func(o *model.Service) bool {
		return state.SequenceNumber(string(o.ID)) > state.SequenceNumber(after) && matches(o)
	})
	key := func(o *model.Service) string { return string(o.ID) }
	taken, info := core.TakePage(rest, limit, after, key)
	for _, o := range taken {
		add(core.EdgeCursor(key(o)), o)
	}
	c.PageInfo = info
	return c, nil
}

// servicesOn returns the services of a node in order of their number.
func servicesOn(v View, uid model.NodeUID) (services []*model.Service) {
	for i := range v.InstancesOn(uid) {
		services = append(services, v.ServicesOf(i.ID)...)
	}
	isListedHere := func(s *model.Service) bool { return s.External != nil && s.External.NodeUID == uid && v.SeesService(s) }
	services = slices.AppendSeq(services, state.Where(state.ExternalServices(v), isListedHere))
	services = slices.AppendSeq(services, state.Where(state.RemovedServices(v), isListedHere))
	slices.SortFunc(services, func(a, b *model.Service) int {
		return cmp.Compare(state.SequenceNumber(string(a.ID)), state.SequenceNumber(string(b.ID)))
	})
	return services
}

// ServiceMatcher returns a function that evaluates a filter, including node and health. Removed services match only a
// filter with a status.
func ServiceMatcher(v View, f *model.ServiceFilter) (func(*model.Service) bool, error) {
	if f == nil {
		return func(o *model.Service) bool { return !o.Gone() }, nil
	}
	uid, err := core.ResolveNodeUID(v, f.NodeID)
	if err != nil {
		return nil, err
	}
	return func(o *model.Service) bool {
		switch {
		case !f.Matches(o):
			return false
		case o.Gone() && len(f.Status) == 0:
			return false
		case uid != "" && state.NodeOfService(v, o) != uid:
			return false
		case f.Project != nil && !isInProject(v, o, model.ProjectName(*f.Project)):
			return false
		}
		return len(f.Health) == 0 || slices.Contains(f.Health, HealthOf(v, o).Health)
	}, nil
}

func isInProject(v View, s *model.Service, project model.ProjectName) bool {
	return project != "" && ProjectOfService(v, s) == project
}

// ServicesOf returns the services of an instance that are not removed.
func (r *Area) ServicesOf(i *model.Instance) []*model.Service {
	return slices.DeleteFunc(append([]*model.Service{}, r.View().ServicesOf(i.ID)...), (*model.Service).Gone)
}

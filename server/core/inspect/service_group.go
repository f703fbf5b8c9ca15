package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
)

// groupOrder sorts groups by a text that is also their cursor.
type groupOrder string

const (
	byGroupName     groupOrder = "group:"
	byGroupSeverity groupOrder = "worst-group:"
)

func (order groupOrder) sortKey(group *explain.Group) string {
	key := explain.GroupOrder(group.GroupKey)
	if order == byGroupName {
		return key
	}
	worstFirst := []model.Severity{
		model.SeverityCritical, model.SeverityWarning, model.SeverityBusy, model.SeverityOK, model.SeverityIdle,
	}
	return strconv.Itoa(slices.Index(worstFirst, group.Severity)) + key
}

// ServiceGroups returns a page of the groups that the caller may see. filter may be nil.
func (r *Area) ServiceGroups(
	ctx context.Context, filter *model.ServiceGroupFilter, page model.PageInput, worstFirst bool,
) (*model.ServiceGroupConnection, error) {
	order := byGroupName
	if worstFirst {
		order = byGroupSeverity
	}
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := base.ParseLongCursor(page.After, string(order))
	if err != nil {
		return nil, err
	}
	judge := r.QuickExplainer(ctx)
	groups, err := r.findGroups(ctx, judge, cmp.Or(filter, &model.ServiceGroupFilter{}))
	if err != nil {
		return nil, err
	}
	found := &model.ServiceGroupConnection{Edges: []*model.ServiceGroupEdge{}}
	rest := map[string]*explain.Group{}
	for _, group := range groups {
		if group.IsUnchecked() {
			found.Counts.Unchecked++
		} else {
			found.Counts.Add(group.Severity)
		}
		if key := order.sortKey(group); key > after {
			rest[string(order)+key] = group
		}
	}
	sorted := slices.Values(slices.Sorted(maps.Keys(rest)))
	taken, info := base.TakePage(sorted, limit, after, func(key string) string { return key })
	for _, key := range taken {
		edge := &model.ServiceGroupEdge{Cursor: base.EdgeCursor(key), Node: r.completeGroup(judge.View, rest[key])}
		found.Edges = append(found.Edges, edge)
	}
	found.PageInfo = info
	return found, nil
}

// UncountedServiceGroups returns the same page as ServiceGroups without worstFirst, but leaves its Counts empty. So it
// judges only the groups up to the end of the page, instead of all.
func (r *Area) UncountedServiceGroups(
	ctx context.Context, filter *model.ServiceGroupFilter, page model.PageInput,
) (*model.ServiceGroupConnection, error) {
	filter = cmp.Or(filter, &model.ServiceGroupFilter{})
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := base.ParseLongCursor(page.After, string(byGroupName))
	if err != nil {
		return nil, err
	}
	judge := r.QuickExplainer(ctx)
	recorded, err := r.recordedGroups(ctx, judge.View, filter)
	if err != nil {
		return nil, err
	}
	keys := explain.GroupKeysAfter(judge.View, after, maps.Keys(recorded))
	if len(filter.Labels) > 0 {
		keys = slices.Values(explain.LabeledGroupsAfter(judge.View, filter.Labels, after))
	}
	groups := func(yield func(*explain.Group) bool) {
		for key := range state.Where(keys, filter.MatchesKey) {
			group := judge.Group(key)
			isListed := (!group.Removed || recorded[key]) && filter.MatchesSeverity(group.Severity)
			if isListed && !yield(group) {
				return
			}
		}
	}
	cursorOf := func(group *explain.Group) string { return string(byGroupName) + byGroupName.sortKey(group) }
	taken, info := base.TakePage(groups, limit, after, cursorOf)
	found := &model.ServiceGroupConnection{Edges: []*model.ServiceGroupEdge{}, PageInfo: info}
	for _, group := range taken {
		edge := &model.ServiceGroupEdge{Cursor: base.EdgeCursor(cursorOf(group)), Node: r.completeGroup(judge.View, group)}
		found.Edges = append(found.Edges, edge)
	}
	return found, nil
}

// recordedGroups returns the groups with an uptime history that a filter lists even if they are removed.
func (r *Area) recordedGroups(
	ctx context.Context, v View, filter *model.ServiceGroupFilter,
) (map[model.GroupKey]bool, error) {
	if !filter.WithRemoved || len(filter.Labels) > 0 || !v.Scope.All() || r.IsPast() {
		return nil, nil
	}
	keys, err := r.uptime.Recorded(ctx)
	recorded := map[model.GroupKey]bool{}
	for key := range state.Where(slices.Values(keys), filter.MatchesKey) {
		recorded[key] = true
	}
	return recorded, err
}

func (r *Area) findGroups(
	ctx context.Context, judge explain.Explainer, filter *model.ServiceGroupFilter,
) (map[model.GroupKey]*explain.Group, error) {
	groups := judgeSelectedGroups(judge, filter)
	recorded, err := r.recordedGroups(ctx, judge.View, filter)
	if err != nil {
		return nil, err
	}
	for key := range recorded {
		if groups[key] == nil {
			groups[key] = judge.Group(key)
		}
	}
	maps.DeleteFunc(groups, func(_ model.GroupKey, group *explain.Group) bool {
		return !filter.MatchesSeverity(group.Severity)
	})
	return groups, nil
}

// judgeSelectedGroups judges the groups that are not removed, and whose keys and labels a filter selects.
func judgeSelectedGroups(judge explain.Explainer, filter *model.ServiceGroupFilter) map[model.GroupKey]*explain.Group {
	if len(filter.Labels) == 0 {
		return judge.Groups(filter.MatchesKey)
	}
	groups := map[model.GroupKey]*explain.Group{}
	labeled := explain.LabeledGroupsAfter(judge.View, filter.Labels, "")
	for key := range state.Where(slices.Values(labeled), filter.MatchesKey) {
		if group := judge.Group(key); !group.Removed {
			groups[key] = group
		}
	}
	return groups
}

// AllServiceGroups returns the groups that the caller may see, in no order.
func (r *Area) AllServiceGroups(ctx context.Context) (all []*model.ServiceGroup) {
	judge := r.QuickExplainer(ctx)
	for _, group := range judge.Groups(func(model.GroupKey) bool { return true }) {
		all = append(all, r.completeGroup(judge.View, group))
	}
	return all
}

// GroupOf returns the group of a service, or nil if it has none.
func (r *Area) GroupOf(ctx context.Context, service *model.Service) *model.ServiceGroup {
	judge := r.QuickExplainer(ctx)
	key, found := explain.GroupOf(judge.View, service)
	if !found {
		return nil
	}
	group := *r.judgeGroupOnce(judge, key)
	return r.completeGroup(judge.View, &group)
}

// completeGroup adds the functions for the fields that are computed on demand.
func (r *Area) completeGroup(v View, group *explain.Group) *model.ServiceGroup {
	group.ListServices = func(page model.PageInput) (*model.ServiceConnection, error) {
		return pageOfMembers(group.Members, page)
	}
	group.ReadUptime = func(ctx context.Context, days int) (*model.Uptime, error) {
		if r.IsPast() {
			return nil, nil
		}
		return r.uptime.Report(ctx, v, group.GroupKey, days)
	}
	return &group.ServiceGroup
}

func pageOfMembers(members []*model.Service, page model.PageInput) (*model.ServiceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := base.ParseCursor(page.After, naming.IsServiceID)
	if err != nil {
		return nil, err
	}
	idOf := func(service *model.Service) string { return string(service.ID) }
	rest := state.Where(slices.Values(members), func(service *model.Service) bool {
		return state.SequenceNumber(idOf(service)) > state.SequenceNumber(after)
	})
	edges, info := base.TakeEdges[model.ServiceEdge](rest, limit, after, idOf)
	return &model.ServiceConnection{Edges: edges, PageInfo: info, Count: func() int { return len(members) }}, nil
}

package insight

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// matchNode reports whether a change is delivered to a subscription with this filter, and whether the node no longer
// matches the filter after it.
func matchNode(c *model.Change, f *model.NodeFilter) (deliver, left bool) {
	if c.Kind != model.KindNode {
		return false, false
	}
	now := f.Matches(c.Node) && c.Node.Live() && !c.Deleted
	if now || c.PreviousRevision == 0 {
		return now, false
	}
	before := *c.Node
	before.Status = model.NodeStatus(c.PreviousStatus)
	if c.Previous != nil {
		before.Labels, before.Role, before.Schedulable = c.Previous.Labels, c.Previous.Role, c.Previous.Schedulable
	}
	was := before.Live() && f.Matches(&before)
	return was, was
}

// matchInstance does the same as matchNode for instances. Only the status, labels and node of an instance can change
// what a filter selects.
func matchInstance(c *model.Change, f *model.InstanceFilter) (deliver, left bool) {
	if c.Kind != model.KindInstance {
		return false, false
	}
	now := f.Matches(c.Instance) && !c.Deleted
	if now || c.PreviousRevision == 0 {
		return now, false
	}
	before := *c.Instance
	before.Status = model.InstanceStatus(c.PreviousStatus)
	if c.Previous != nil {
		before.Labels, before.NodeUID = c.Previous.Labels, c.Previous.NodeUID
	}
	was := f.Matches(&before)
	return was, was
}

// matchService does the same as matchNode for services. The node and the health of a service are evaluated at delivery.
func matchService(c *model.Change, matches func(*model.Service) bool) (deliver, left bool) {
	if c.Kind != model.KindService {
		return false, false
	}
	now := matches(c.Service) && !c.Deleted
	if now || c.PreviousRevision == 0 {
		return now, false
	}
	before := *c.Service
	before.Status = model.ServiceStatus(c.PreviousStatus)
	if c.Previous != nil {
		before.Health = c.Previous.Health
	}
	was := matches(&before)
	return was, was
}

// healthScope is a resolved model.HealthFilter.
type healthScope struct {
	registry *Area
	kinds    []model.ChangeKind
	nodeID   *string
	instance model.InstanceID
	service  model.ServiceID
}

func (r *Area) newHealthScope(scope state.Scope, f *model.HealthFilter) (*healthScope, error) {
	h := &healthScope{registry: r}
	if f == nil {
		return h, nil
	}
	h.kinds, h.nodeID = f.Kinds, f.NodeID
	v := r.ViewOf(scope)
	if _, err := core.ResolveNodeUID(v, f.NodeID); err != nil {
		return nil, err
	}
	if f.InstanceID != nil {
		i, err := r.FindInstance(scope, string(*f.InstanceID))
		if err != nil {
			return nil, err
		}
		if i == nil {
			return nil, core.InstanceNotFound(*f.InstanceID)
		}
		h.instance = i.ID
	}
	if f.ServiceID != nil {
		o, err := r.FindService(scope, string(*f.ServiceID))
		if err != nil {
			return nil, err
		}
		if o == nil {
			return nil, core.ServiceNotFound(*f.ServiceID)
		}
		if h.instance != "" && h.instance != o.InstanceID {
			return nil, model.InvalidField("serviceId",
				"the service %s is in instance %s; omit instanceId", o.ID, o.InstanceID)
		}
		h.service, h.instance = o.ID, o.InstanceID
	}
	return h, nil
}

// node returns the uid of the filter's node, or "" when the filter has none. It is resolved at each call, because
// another node may later join under the same name.
func (h *healthScope) node() model.NodeUID {
	uid, err := core.ResolveNodeUID(h.registry.View(), h.nodeID)
	if err != nil {
		return goneNode
	}
	return uid
}

func (h *healthScope) on(uid model.NodeUID) bool {
	asked := h.node()
	return asked == "" || asked == uid
}

// hostOf returns the node of the filter's instance, or "" while the instance waits for one.
func (h *healthScope) hostOf() model.NodeUID {
	if i := h.registry.View().Instance(h.instance); i != nil {
		return i.NodeUID
	}
	return ""
}

func (h *healthScope) wants(k model.ChangeKind) bool {
	return len(h.kinds) == 0 || slices.Contains(h.kinds, k)
}

func (h *healthScope) wantsNode(n *model.Node) bool {
	return h.wants(model.KindNode) && h.on(n.UID) &&
		(h.instance == "" || h.hostOf() == n.UID)
}

func (h *healthScope) wantsInstance(i *model.Instance) bool {
	return h.wants(model.KindInstance) && h.on(i.NodeUID) &&
		(h.instance == "" || h.instance == i.ID)
}

func (h *healthScope) wantsService(s *model.Service) bool {
	return h.wants(model.KindService) && (h.service == "" || h.service == s.ID) &&
		(h.instance == "" || h.instance == s.InstanceID) &&
		h.on(state.NodeOf(h.registry.View().AnyInstance(s.InstanceID)))
}

// wantsCluster reports whether conditions of the cluster match. A filter by node or instance excludes them.
func (h *healthScope) wantsCluster() bool {
	return h.wants(model.KindCluster) && h.nodeID == nil && h.instance == ""
}

// wantsApps reports whether apps match. They must be requested, because earlier clients do not know them.
func (h *healthScope) wantsApps() bool {
	return slices.Contains(h.kinds, model.KindApp) && h.nodeID == nil && h.instance == ""
}

func (h *healthScope) match(c *model.Change) (deliver, left bool) {
	if c.Kind == model.KindService {
		turned := c.Previous == nil || c.Previous.Health != c.Service.Health || c.Deleted
		return turned && h.wantsService(c.Service), c.Deleted || c.Service.Gone()
	}
	if c.Status == c.PreviousStatus && !c.Deleted {
		return false, false
	}
	switch c.Kind {
	case model.KindNode:
		return h.wantsNode(c.Node), !c.Node.Live()
	case model.KindInstance:
		return h.wantsInstance(c.Instance), c.Deleted
	case model.KindCluster:
		return h.wantsCluster(), false
	case model.KindApp:
		return h.wantsApps(), c.Deleted
	}
	return false, false
}

func (h *healthScope) present(v View) []state.Walk {
	return []state.Walk{
		v.WalkConditions(h.wantsCluster()), v.WalkNodes(h.wantsNode), v.WalkInstances(h.wantsInstance),
		v.WalkServices(func(s *model.Service) bool { return !s.Gone() && h.wantsService(s) }),
		v.WalkApps(func(*model.App) bool { return h.wantsApps() }),
	}
}

package insight

import (
	"math"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// healthScope is a resolved model.HealthFilter.
type healthScope struct {
	registry *Area
	kinds    []model.ChangeKind
	nodeID   *string
	node     *watchedNode
	instance watchedName
	service  watchedName
	scope    state.Scope
	project  string
	all      bool

	skipEnded bool // in the present state
}

func (r *Area) newHealthScope(scope state.Scope, f *model.HealthFilter) (*healthScope, error) {
	h := &healthScope{registry: r, scope: scope, node: &watchedNode{area: r}}
	if f == nil {
		return h, nil
	}
	h.kinds, h.nodeID, h.all = f.Kinds, f.NodeID, f.All
	h.node.id = f.NodeID
	h.skipEnded = f.SkipEnded
	if f.Project != nil {
		h.project = strings.ToLower(model.ProjectName(*f.Project))
		if err := model.CheckName("project", h.project); err != nil {
			return nil, err
		}
	}
	v := r.ViewOf(scope)
	if _, err := core.ResolveNodeUID(v, f.NodeID); err != nil {
		return nil, err
	}
	h.instance, h.service = watchInstance(v, f.InstanceID), watchService(v, f.ServiceID)
	if f.InstanceID != nil && !h.instance.isSet() {
		return nil, core.InstanceNotFound("")
	}
	if f.ServiceID != nil && !h.service.isSet() {
		return nil, core.ServiceNotFound("")
	}
	return h, nil
}

// checkObjects returns NOT_FOUND if the instance or the service of the filter does not exist, and CONFLICT if its name
// is ambiguous. External services may share a name.
func (h *healthScope) checkObjects() error {
	v := h.registry.ViewOf(h.scope)
	if h.instance.isSet() && len(h.instance.instances(v)) == 0 {
		return core.InstanceNotFound(model.InstanceID(h.instance.given))
	}
	if err := h.instance.checkOneInstance(v); err != nil || !h.service.isSet() {
		return err
	}
	services := h.service.services(v)
	isInInstance := func(s *model.Service) bool { return s.InstanceID != "" && !s.Gone() }
	_, err := core.ResolveServiceID(v, model.ServiceID(h.service.given))
	if err != nil && !h.instance.isSet() && slices.ContainsFunc(services, isInInstance) {
		return err
	}
	if len(services) == 0 {
		return core.ServiceNotFound(model.ServiceID(h.service.given))
	}
	if h.instance.isSet() && len(h.namedInstances(0)) == 0 {
		if services[0].External != nil {
			return model.InvalidField("serviceId", "the service %s is external; omit instanceId", services[0].ID)
		}
		return model.InvalidField("serviceId",
			"the service %s is in instance %s; omit instanceId", services[0].ID, services[0].InstanceID)
	}
	return nil
}

// namesObject reports whether the filter has an instance or a service.
func (h *healthScope) namesObject() bool { return h.instance.isSet() || h.service.isSet() }

// atPresent stands for the revision of the present state.
const atPresent = math.MaxInt64

// namedInstances returns the instances that the filter names, directly or by a service. Of a name, it leaves out what
// has ended before a revision.
func (h *healthScope) namedInstances(revision int64) (found []*model.Instance) {
	v := h.registry.ViewOf(h.scope)
	if !h.service.isSet() {
		return slices.DeleteFunc(h.instance.instances(v), func(i *model.Instance) bool {
			return h.instance.name != "" && i.Status == model.Terminated && i.Revision < revision
		})
	}
	for _, s := range h.service.services(v) {
		hasEnded := h.service.name != "" && s.Gone() && s.Revision < revision
		if i := instanceOf(v, s); !hasEnded && s.External == nil && h.instance.matchesInstance(i) {
			found = append(found, i)
		}
	}
	return found
}

func (h *healthScope) namesInstance(id model.InstanceID, revision int64) bool {
	return slices.ContainsFunc(h.namedInstances(revision), func(i *model.Instance) bool { return i.ID == id })
}

func (h *healthScope) namesInstanceOn(uid model.NodeUID, revision int64) bool {
	return slices.ContainsFunc(h.namedInstances(revision), func(i *model.Instance) bool { return i.NodeUID == uid })
}

func (h *healthScope) on(uid model.NodeUID) bool {
	asked := h.node.lastUID()
	return asked == "" || asked == uid
}

func (h *healthScope) wants(k model.ChangeKind) bool {
	return len(h.kinds) == 0 || slices.Contains(h.kinds, k)
}

func (h *healthScope) wantsNode(n *model.Node, revision int64) bool {
	return h.wants(model.KindNode) && h.project == "" && h.on(n.UID) &&
		(!h.namesObject() || h.namesInstanceOn(n.UID, revision))
}

func (h *healthScope) presentsNode(n *model.Node) bool { return h.wantsNode(n, atPresent) }

func (h *healthScope) wantsInstance(i *model.Instance, revision int64) bool {
	return h.wants(model.KindInstance) && h.on(i.NodeUID) && h.within(i.AppPath) && h.instance.matchesInstance(i) &&
		(!h.service.isSet() || h.namesInstance(i.ID, revision))
}

func (h *healthScope) presentsInstance(i *model.Instance) bool {
	isSkipped := h.skipEnded && i.HasEnded()
	return !isSkipped && h.wantsInstance(i, atPresent) && !h.instance.isPredecessor(h.registry.ViewOf(h.scope), i)
}

func (h *healthScope) wantsService(s *model.Service) bool {
	i := instanceOf(h.registry.View(), s)
	return h.wants(model.KindService) && h.service.matches(string(s.ID), s.Name, i.AppPath) &&
		h.service.matchesEndpoint(s) && h.instance.matchesInstance(i) && h.on(i.NodeUID) && h.within(i.AppPath)
}

// mayHaveWanted matches the removal of a service whose instance was deleted before the watcher caught up, so that its
// node and its project are no longer known.
func (h *healthScope) mayHaveWanted(s *model.Service) bool {
	isOrphan := s.Gone() && s.InstanceID != "" && h.registry.View().AnyInstance(s.InstanceID) == nil
	isByInstanceID := h.instance.isSet() && h.instance.name == ""
	return isOrphan && h.wants(model.KindService) && !h.service.isSet() && !isByInstanceID
}

// wantsCluster reports whether conditions of the cluster match. A filter by node, instance or project excludes them.
func (h *healthScope) wantsCluster() bool {
	return h.wants(model.KindCluster) && h.nodeID == nil && !h.namesObject() && h.project == ""
}

// within reports whether [PROJECT/]NAME matches the filter's project.
func (h *healthScope) within(path string) bool {
	return h.project == "" || h.project == explain.ProjectOfPath(path)
}

// wantsNewer matches an object of a kind that must be requested, because earlier clients do not know it.
func (h *healthScope) wantsNewer(k model.ChangeKind, path string) bool {
	requested := slices.Contains(h.kinds, k) || len(h.kinds) == 0 && (h.all || h.project != "")
	return requested && h.nodeID == nil && !h.namesObject() && h.within(path)
}

func (h *healthScope) wantsApp(a *model.App) bool {
	return h.wantsNewer(model.KindApp, core.AppPath(a))
}

// wantsObject matches the status of a project or a host.
func (h *healthScope) wantsObject(c *model.Change) bool {
	if p := state.Projects.Changed(c); p != nil {
		return c.Status+c.PreviousStatus != "" && h.wantsNewer(c.Kind, p.Name+"/")
	}
	host := storedHosts.Changed(c)
	return host != nil && h.wantsNewer(c.Kind, host.AppName)
}

const storedHosts = state.Kind[model.Host](model.KindHost)

// wantsProblem keeps problems from subscriptions that earlier clients make, whose events have always had their object.
func (h *healthScope) wantsProblem(p *state.Problem, revision int64) bool {
	requested := slices.Contains(h.kinds, model.KindProblem) || (h.all || h.project != "") && h.wants(p.Kind)
	switch p.Kind {
	case model.KindNode, model.KindInstance, model.KindService, model.KindCluster, model.KindApp:
	default:
		requested = requested || slices.Contains(h.kinds, p.Kind)
	}
	switch {
	case !requested, !h.on(p.NodeUID), h.project != "" && h.project != p.Project:
		return false
	case !h.namesObject():
		return true
	case p.Kind == model.KindNode:
		return h.namesInstanceOn(p.NodeUID, revision)
	case p.Kind == model.KindService && h.service.isSet():
		isInInstance := !h.instance.isSet() || h.namesInstance(p.InstanceID, revision)
		return isInInstance && h.service.matches(p.SubjectID, p.Subject, p.Project+"/") &&
			h.service.matchesEndpoint(h.registry.View().Service(model.ServiceID(p.SubjectID)))
	}
	return h.namesInstance(p.InstanceID, revision)
}

func (h *healthScope) match(c *model.Change) (deliver, left bool) {
	if c.Kind == model.KindService {
		return h.matchService(c)
	}
	hasNewVerdict := c.Kind == model.KindProject && c.Previous != nil && altersSeverity(c)
	if c.Status == c.PreviousStatus && !c.Deleted && !hasNewVerdict {
		return false, false
	}
	switch c.Kind {
	case model.KindNode:
		return h.wantsNode(c.Node, c.Revision), !c.Node.Live()
	case model.KindInstance:
		return h.wantsInstance(c.Instance, c.Revision), c.Deleted
	case model.KindCluster:
		return h.wantsCluster(), false
	case model.KindApp:
		return h.wantsApp(c.App), c.Deleted
	case model.KindProject: // one that is no longer applied keeps its other settings, and has no status
		return h.wantsObject(c), c.Deleted || c.Status == ""
	case model.KindHost:
		return h.wantsObject(c), c.Deleted
	case model.KindProblem: // a problem can end after its subject
		return h.wantsProblem(state.Problems.Changed(c), 0), false
	}
	return false, false
}

// matchService keeps a mere change of status from subscriptions that earlier clients make, which count on one event for
// each change of health.
func (h *healthScope) matchService(c *model.Change) (deliver, left bool) {
	if c.PreviousStatus == string(model.ServiceRemoved) { // it has left already
		return false, false
	}
	left = c.Deleted || c.Service.Gone()
	newHealth := c.Previous == nil || c.Previous.Health != c.Service.Health
	isPaused := state.IsPaused(c.Service)
	pauseHasFailed := !newHealth && c.Previous.Paused && !isPaused && c.Service.Health == model.HealthBad
	newStatus := (c.Status != c.PreviousStatus || isPaused) && (h.all || h.project != "")
	checkHasFailed := state.HasUnknownCheck(c.Service) && altersSeverity(c)
	newMaintenance := c.Previous != nil && c.Previous.Maintenance != state.IsInMaintenance(c.Service)
	isNews := left || newHealth || newStatus || pauseHasFailed || checkHasFailed || newMaintenance
	return isNews && (h.wantsService(c.Service) || h.mayHaveWanted(c.Service)), left
}

func (h *healthScope) present(v View) []state.Walk {
	return []state.Walk{
		v.WalkConditions(h.wantsCluster()), v.WalkNodes(h.presentsNode), v.WalkInstances(h.presentsInstance),
		v.WalkServices(func(s *model.Service) bool { return !s.Gone() && h.wantsService(s) }),
		v.WalkApps(h.wantsApp), h.walkObjects(state.Projects.Walk(v)), h.walkObjects(storedHosts.Walk(v)),
		state.WalkProblems(v, func(p *state.Problem) bool { return h.wantsProblem(p, atPresent) }),
	}
}

func (h *healthScope) walkObjects(all state.Walk) state.Walk {
	return func() (*model.Change, bool) {
		for {
			if c, more := all(); !more || h.wantsObject(c) {
				return c, more
			}
		}
	}
}

// altersSeverity reports whether a change gives its record another severity. If the previous one is not known, it may.
func altersSeverity(c *model.Change) bool {
	return c.Previous == nil || c.Previous.Severity != explain.ChangeSeverity(c)
}

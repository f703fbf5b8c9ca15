package insight

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// healthDeriver keeps a watcher's last event of each object at the severity that a new watcher would get. It remembers
// nothing, so it adds an event after every change that can alter a severity without delivering it.
type healthDeriver struct {
	*healthScope
	explainer func() explain.Explainer
}

var _ watch.Deriver = healthDeriver{}

// withSeverities gives the objects of a snapshot the severities that derived events keep current.
func (r *Area) withSeverities(e explain.Explainer, walks []state.Walk) []state.Walk {
	for k, walk := range walks {
		walks[k] = func() (*model.Change, bool) {
			c, more := walk()
			if more {
				c.PresentSeverity = r.watchedSeverity(e, c)
			}
			return c, more
		}
	}
	return walks
}

func (h healthDeriver) HasConsequences(c *model.Change) bool {
	switch c.Kind {
	case model.KindProblem:
		return !state.Problems.Changed(c).Notice
	case model.KindNode:
		return !c.Deleted && (altersSilence(c) || altersSeverity(c))
	case model.KindInstance, model.KindService, model.KindApp, model.KindProject, model.KindHost:
		hasMoved := c.Instance != nil && c.Previous != nil && c.Previous.NodeUID != c.Instance.NodeUID
		isNews := hasMoved || c.Status != c.PreviousStatus || altersSeverity(c)
		isDelivered, _ := h.match(c)
		return !c.Deleted && (isNews || isDelivered || state.HasProblem(h.registry.View(), c.ObjectID))
	}
	return false
}

func isSilent(n *model.Node) bool { return n != nil && n.Status == model.Unhealthy }

// altersSilence reports whether a node becomes UNHEALTHY by a change, or ceases to be.
func altersSilence(c *model.Change) bool {
	return c.Kind == model.KindNode && isSilent(c.Node) != (c.PreviousStatus == string(model.Unhealthy))
}

// Consequences reads the present state. If that has changed since c, further changes follow.
func (h healthDeriver) Consequences(c *model.Change) []watch.Consequence {
	h.node.refresh()
	d := &derivation{healthDeriver: h, judge: h.explainer(), cause: c}
	d.v = d.judge.View
	d.v.Scope = state.Scope{} // add applies it
	switch {
	case c == nil:
		d.addEverything()
	case c.Kind == model.KindNode:
		d.followNode(c.Node)
	case c.Kind == model.KindInstance:
		d.followInstance(d.v.AnyInstance(c.Instance.ID))
	case c.Kind == model.KindService:
		d.followService(d.v.Service(c.Service.ID))
	case c.Kind == model.KindApp:
		d.followApp(d.v.App(c.App.ID))
	case c.Kind == model.KindProblem:
		d.followProblem(state.Problems.Changed(c))
	default:
		d.correct(d.presentObject(c.Kind, c.ObjectID))
	}
	return d.found
}

// derivation collects the consequences of one change.
type derivation struct {
	healthDeriver
	judge explain.Explainer
	v     View
	cause *model.Change // nil: unknown
	found []watch.Consequence
}

func (d *derivation) addEverything() {
	for _, walk := range d.present(d.v) {
		for c, more := walk(); more; c, more = walk() {
			d.addPresent(c)
		}
	}
}

// followNode judges by the node as it was at the change, so that a watcher that catches up learns of a past outage.
func (d *derivation) followNode(n *model.Node) {
	if d.cause.Status == d.cause.PreviousStatus {
		d.addNode(n)
	}
	if !altersSilence(d.cause) {
		return
	}
	silent := &model.Node{Status: model.Unhealthy}
	for i := range d.v.InstancesOn(n.UID) {
		for _, c := range d.contents(i) {
			if !d.wantsPresent(c) || d.isNewer(c) {
				continue
			}
			severity := explain.SeverityOn(d.v, c, silent)
			if severity == explain.SeverityOn(d.v, c, nil) {
				continue
			}
			if !isSilent(n) {
				severity = d.severityAfterReturn(c, n)
			}
			c.Reason = nodeReason(n)
			d.add(watch.Consequence{Change: c, Severity: severity})
		}
	}
}

func (d *derivation) severityAfterReturn(c *model.Change, n *model.Node) model.Severity {
	if isSilentAgain := isSilent(d.v.NodeByUID(n.UID)); isSilentAgain {
		return explain.SeverityOn(d.v, c, n)
	}
	return d.registry.watchedSeverity(d.judge, c)
}

func (d *derivation) followInstance(i *model.Instance) {
	if i == nil {
		return
	}
	contents := d.contents(i)
	if d.hasNewNode() {
		d.followMove(i)
		d.addPresent(contents...)
		return
	}
	if d.instance.name != "" && d.instance.matchesInstance(i) {
		d.followName(i, d.cause.Instance.Status == model.Terminated)
	}
	d.correct(contents[0])
	if d.cause.Status == d.cause.PreviousStatus && !altersSeverity(d.cause) {
		return
	}
	d.addDomains(string(i.ID))
	for _, c := range contents[1:] {
		hasNeverRun := c.Service.Status == model.ServicePending && c.Service.StartedAt == nil
		sharesSeverity := hasNeverRun || isSilent(d.v.NodeByUID(i.NodeUID))
		if sharesSeverity && d.cause.Previous != nil {
			d.addPresent(c)
		}
	}
}

// hasNewNode reports whether an instance has moved. Its first placement matters only to a filter that depends on nodes.
func (d *derivation) hasNewNode() bool {
	c := d.cause
	if c.Previous == nil || c.Previous.NodeUID == c.Instance.NodeUID {
		return false
	}
	return c.Previous.NodeUID != "" || d.nodeID != nil || d.namesObject() || !d.scope.All()
}

// followMove takes an instance out of a filter by its previous node, and exchanges the node in a filter by instance.
func (d *derivation) followMove(i *model.Instance) {
	if d.namesObject() && d.namesInstance(i.ID, d.cause.Revision) {
		d.dropNode(d.cause.Previous.NodeUID, "instance "+string(i.ID)+" has moved to another node")
		d.addNode(d.v.NodeByUID(i.NodeUID))
	}
	if d.on(i.NodeUID) || !d.on(d.cause.Previous.NodeUID) {
		return
	}
	anywhere := *d.healthScope
	anywhere.node = &watchedNode{}
	for _, c := range d.contents(i) {
		if anywhere.wantsPresent(c) {
			d.addLeft(c, "it has moved to another node")
		}
	}
}

// followName brings the instance and the node of a new object with the watched name into the subscription, and takes
// them out after its end.
func (d *derivation) followName(i *model.Instance, hasEnded bool) {
	const reason = "nothing in it has the watched name any longer"
	switch {
	case d.cause.Previous == nil:
		d.addNode(d.v.NodeByUID(i.NodeUID))
		if d.cause.Kind == model.KindService {
			d.addPresent(state.PresentInstance(d.v, i))
		}
	case hasEnded && !d.namesInstance(i.ID, atPresent):
		if d.wants(model.KindInstance) && d.cause.Kind == model.KindService {
			d.addLeft(state.PresentInstance(d.v, i), reason)
		}
		d.dropNode(i.NodeUID, reason)
	}
}

// dropNode takes a node out of a filter by instance or service, unless that still leads to it.
func (d *derivation) dropNode(uid model.NodeUID, reason string) {
	n := d.v.NodeByUID(uid)
	if n != nil && d.wants(model.KindNode) && d.project == "" && !d.presentsNode(n) {
		d.addLeft(state.PresentNode(d.v, n), reason)
	}
}

func (d *derivation) followService(s *model.Service) {
	i := d.v.AnyInstance(d.cause.Service.InstanceID)
	if s != nil && !s.Gone() {
		d.correct(state.PresentService(d.v, s))
	}
	if i == nil {
		return
	}
	if d.service.name != "" && d.service.matchesService(d.v, d.cause.Service) {
		d.followName(i, d.cause.Service.Gone())
	}
	if c := state.PresentInstance(d.v, i); d.wantsPresent(c) && d.mayAlterInstance(i) {
		c.Reason = serviceReason(d.cause.Service)
		d.addPresent(c)
	}
}

// mayAlterInstance reports whether the change of a service can give its instance another severity. It cannot while
// another service has had a problem since before.
func (d *derivation) mayAlterInstance(i *model.Instance) bool {
	before := model.SeverityOK
	if previous := d.cause.Previous; previous != nil {
		before = explain.EffectOnInstance(model.ServiceStatus(d.cause.PreviousStatus), previous.Severity)
	}
	after := explain.EffectOnInstance(d.cause.Service.Status, explain.ChangeSeverity(d.cause))
	if before == after || state.InstanceSeverity(i) != model.SeverityOK {
		return false
	}
	return !slices.ContainsFunc(d.v.ServicesOf(i.ID), func(other *model.Service) bool {
		return other.Revision < d.cause.Revision && state.ServiceVerdict(other).Severity.IsProblem()
	})
}

func (d *derivation) followApp(a *model.App) {
	if a == nil {
		return
	}
	c := state.PresentApp(d.v, a)
	switch {
	case explain.ChangeSeverity(c).IsProblem(), d.hasProblemWithDomains(a):
		d.correct(c)
	case d.cause.Status == d.cause.PreviousStatus && altersSeverity(d.cause) && d.wantsApp(a):
		d.add(watch.Consequence{Change: c, Severity: explain.ChangeSeverity(c)})
	}
	if altersSeverity(d.cause) {
		d.addDomains(c.ObjectID)
	}
}

// hasProblemWithDomains reports whether an app or one of its domains has a stored problem.
func (d *derivation) hasProblemWithDomains(a *model.App) bool {
	for key := range storedHosts.Tagged(d.v, state.OfApp.Is(string(a.ID))) {
		if state.HasProblem(d.v, storedHosts.ID(key)) {
			return true
		}
	}
	return state.HasProblem(d.v, string(a.ID))
}

// followProblem adds the objects whose severity includes a problem.
func (d *derivation) followProblem(p *state.Problem) {
	owner := p.SubjectID
	if p.Kind == model.KindHost {
		owner = string(core.ValueOrZero(storedHosts.Get(d.v, p.Subject)).AppID)
	}
	if a := d.v.App(model.AppID(owner)); a != nil {
		d.addPresent(state.PresentApp(d.v, a))
	}
	d.addDomains(owner)
	d.addPresent(d.presentObject(model.KindProject, state.Projects.ID(p.Project)))
	i := d.v.AnyInstance(p.InstanceID)
	if i == nil {
		return
	}
	for _, c := range d.contents(i) {
		if c.Service != nil && c.ObjectID != p.SubjectID {
			continue
		}
		ofRecords := explain.SeverityOn(d.v, c, d.v.NodeByUID(i.NodeUID))
		if d.cause.PreviousStatus != "" || d.registry.watchedSeverity(d.judge, c) != ofRecords {
			d.addPresent(c)
		}
	}
}

// correct adds the object of the cause, if the watcher would otherwise be left with another severity. c may be nil.
func (d *derivation) correct(c *model.Change) {
	if c == nil || !d.wantsPresent(c) {
		return
	}
	if isDelivered, _ := d.match(d.cause); !isDelivered {
		if altersSeverity(d.cause) || d.dependsOnTime(c) {
			d.addPresent(c)
		}
		return
	}
	if d.registry.watchedSeverity(d.judge, c) != explain.ChangeSeverity(c) {
		d.addPresent(c)
	}
}

// dependsOnTime reports whether any change of an instance or a service may alter its severity, as for one that is stuck.
func (d *derivation) dependsOnTime(c *model.Change) bool {
	isOnNode := c.Instance != nil || c.Service != nil
	return isOnNode && explain.ChangeSeverity(c) != model.SeverityCritical && state.HasProblem(d.v, c.ObjectID)
}

// presentObject returns a project or a domain by its id in the change log, or nil.
func (d *derivation) presentObject(kind model.ChangeKind, id string) *model.Change {
	objects := state.Kind[any](kind)
	if row := objects.Row(d.v, id[len(objects.ID("")):]); row != nil {
		return state.PresentObject(d.v, row)
	}
	return nil
}

// wantsPresent matches an object of the present state that can get derived events.
func (h *healthScope) wantsPresent(c *model.Change) bool {
	switch c.Kind {
	case model.KindNode:
		return c.Node.Live() && h.presentsNode(c.Node)
	case model.KindInstance:
		return h.wantsInstance(c.Instance, atPresent)
	case model.KindService:
		return h.wantsService(c.Service)
	case model.KindApp:
		return h.wantsApp(c.App)
	}
	return h.wantsObject(c)
}

// addPresent adds objects with the severities that they have now. It ignores nil.
func (d *derivation) addPresent(objects ...*model.Change) {
	for _, c := range objects {
		if c == nil || !d.wantsPresent(c) || !d.scope.SeesChange(d.v, c) {
			continue
		}
		severity := d.registry.watchedSeverity(d.judge, c)
		if severity != explain.ChangeSeverity(c) {
			c.Reason = adjustedReason(d.judge.View, c, severity)
		} else if c.Reason == "" && d.cause != nil {
			c.Reason = d.describeCause(c)
		}
		d.add(watch.Consequence{Change: c, Severity: severity})
	}
}

func (d *derivation) addNode(n *model.Node) {
	if n != nil {
		d.addPresent(state.PresentNode(d.v, n))
	}
}

// addDomains adds the domains of an app or an instance.
func (d *derivation) addDomains(owner string) {
	for key := range storedHosts.Tagged(d.v, state.OfApp.Is(owner)) {
		d.addPresent(state.PresentObject(d.v, storedHosts.Row(d.v, key)))
	}
}

// isNewer reports whether an instance or service was created after the cause.
func (d *derivation) isNewer(c *model.Change) bool {
	if c.Revision < d.cause.Revision {
		return false
	}
	if c.Service != nil {
		return c.Service.CreatedAt.After(d.cause.At)
	}
	return c.Instance.CreatedAt.After(d.cause.At)
}

// contents returns an instance, and then its services.
func (d *derivation) contents(i *model.Instance) []*model.Change {
	all := []*model.Change{state.PresentInstance(d.v, i)}
	for _, s := range state.LiveServicesOf(d.v, i.ID) {
		all = append(all, state.PresentService(d.v, s))
	}
	return all
}

func (d *derivation) addLeft(c *model.Change, reason string) {
	c.Reason = reason
	d.add(watch.Consequence{Change: c, Severity: explain.ChangeSeverity(c), Left: true})
}

func (d *derivation) add(event watch.Consequence) {
	if !d.scope.SeesChange(d.v, event.Change) {
		return
	}
	if d.cause != nil {
		event.Change.At = d.cause.At
	}
	d.found = append(d.found, event)
}

package insight

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// healthDeriver keeps a watcher's last event of each node, instance and service at the severity that a new watcher would
// get. It remembers nothing, so it adds an event after every change that can alter a severity without delivering it.
// An app gets such an event when one of its problems changes.
type healthDeriver struct {
	*healthScope
	scope     state.Scope
	explainer func() explain.Explainer
}

var _ watch.Deriver = healthDeriver{}

// HasConsequences reads the present state of nodes. If that has changed since c, the node's own change follows.
func (h healthDeriver) HasConsequences(c *model.Change) bool {
	if c.Kind == model.KindProblem {
		return affectedApp(h.registry.View(), c) != nil
	}
	if c.Deleted {
		return false
	}
	switch c.Kind {
	case model.KindNode:
		return isSilent(c.Node) || c.PreviousStatus == string(model.Unhealthy)
	case model.KindInstance:
		return h.hasNewNode(c) || hidesSeverity(c) || isSilent(h.registry.View().NodeByUID(c.Instance.NodeUID))
	case model.KindService:
		v := h.registry.View()
		return hidesSeverity(c) || isSilent(v.NodeByUID(state.NodeOf(v.AnyInstance(c.Service.InstanceID))))
	}
	return false
}

// affectedApp returns the app whose own problem, or that of its domain, has changed. It returns nil for other problems.
func affectedApp(v View, c *model.Change) *model.App {
	p := state.Problems.Changed(c)
	if p.Notice {
		return nil
	}
	switch p.Kind {
	case model.KindApp:
		return v.App(model.AppID(p.SubjectID))
	case model.KindHost:
		return v.App(core.ValueOrZero(storedHosts.Get(v, p.Subject)).AppID)
	}
	return nil
}

func isSilent(n *model.Node) bool { return n != nil && n.Status == model.Unhealthy }

// hasNewNode reports whether an instance has moved. Its first placement matters only to a filter that depends on nodes.
func (h healthDeriver) hasNewNode(c *model.Change) bool {
	if c.Previous == nil || c.Previous.NodeUID == c.Instance.NodeUID {
		return false
	}
	return c.Previous.NodeUID != "" || h.nodeID != nil || h.instance != "" || !h.scope.All()
}

// hidesSeverity reports whether a change can alter the severity of its instance or service, although its status stays.
func hidesSeverity(c *model.Change) bool {
	if c.Status != c.PreviousStatus {
		return false
	}
	if c.Kind == model.KindInstance {
		return c.Instance.Status == model.Stopped // it may or may not be meant to start again
	}
	return c.Previous != nil && c.Previous.Paused && !state.IsPaused(c.Service)
}

func (h healthDeriver) Consequences(c *model.Change) []watch.Consequence {
	h.node.refresh()
	d := &derivation{healthDeriver: h, v: h.registry.View(), cause: c}
	switch {
	case c == nil:
		d.addEverything()
	case c.Kind == model.KindNode:
		d.followNode(c.Node)
	case c.Kind == model.KindInstance:
		d.followInstance(d.v.AnyInstance(c.Instance.ID))
	case c.Kind == model.KindProblem:
		d.addApp(affectedApp(d.v, c))
	default:
		d.followService(d.v.Service(c.Service.ID))
	}
	return d.found
}

// derivation collects the consequences of one change.
type derivation struct {
	healthDeriver
	v     View
	cause *model.Change // nil: unknown
	found []watch.Consequence
}

func (d *derivation) addEverything() {
	for n := range d.v.LiveNodes() {
		d.addNode(n)
	}
	for a := range d.v.Apps() {
		d.addApp(a)
	}
	for i := range d.v.Instances() {
		for _, c := range d.contents(i) {
			d.addPresent(c, i)
		}
	}
}

// followNode judges by the node as it was at the change, so that a watcher that catches up learns of a past outage.
func (d *derivation) followNode(n *model.Node) {
	if d.cause.Status == d.cause.PreviousStatus { // the end of its drain lowers its severity
		d.addNode(n)
		return
	}
	for i := range d.v.InstancesOn(n.UID) {
		for _, c := range d.contents(i) {
			own := explain.ChangeSeverity(c)
			dependsOnNode := own != model.SeverityIdle && own != model.SeverityCritical
			if dependsOnNode && d.wantsPresent(c) && !d.isNewer(c) {
				c.Reason = nodeReason(n)
				d.add(watch.Consequence{Change: c, Severity: explain.SeverityOn(n, own, i)})
			}
		}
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

func nodeReason(n *model.Node) string { return fmt.Sprintf("its node %s is %s", n.ID, n.Status) }

func (d *derivation) followInstance(i *model.Instance) {
	if i == nil {
		return
	}
	hasNewNode := d.hasNewNode(d.cause)
	if hasNewNode {
		d.followMove(i)
	}
	contents := d.contents(i)
	if !d.isToldByCause(i) {
		d.addPresent(contents[0], i)
	}
	if hasNewNode || isSilent(d.v.NodeByUID(i.NodeUID)) {
		for _, c := range contents[1:] {
			d.addPresent(c, i)
		}
	}
}

// followMove takes an instance out of a filter by its previous node, and exchanges the node in a filter by instance.
func (d *derivation) followMove(i *model.Instance) {
	previous := d.v.NodeByUID(d.cause.Previous.NodeUID)
	if d.instance == i.ID {
		if previous != nil && previous.UID != i.NodeUID && d.wants(model.KindNode) && d.project == "" {
			d.addLeft(state.PresentNode(d.v, previous), "instance "+string(i.ID)+" has moved to another node")
		}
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

func (d *derivation) followService(s *model.Service) {
	if s == nil || s.Gone() {
		return
	}
	if i := d.v.AnyInstance(s.InstanceID); i != nil && !d.isToldByCause(i) {
		d.addPresent(state.PresentService(d.v, s), i)
	}
}

// isToldByCause reports whether the watcher gets the change of an instance or service itself, with the right severity.
func (d *derivation) isToldByCause(i *model.Instance) bool {
	isDelivered, _ := d.match(d.cause)
	own := explain.ChangeSeverity(d.cause)
	return isDelivered && explain.SeverityOn(d.v.NodeByUID(i.NodeUID), own, i) == own
}

// contents returns an instance, and then its services.
func (d *derivation) contents(i *model.Instance) []*model.Change {
	all := []*model.Change{state.PresentInstance(d.v, i)}
	for _, s := range state.LiveServicesOf(d.v, i.ID) {
		all = append(all, state.PresentService(d.v, s))
	}
	return all
}

// wantsPresent matches an element of contents.
func (h *healthScope) wantsPresent(c *model.Change) bool {
	if c.Service != nil {
		return h.wantsService(c.Service)
	}
	return h.wantsInstance(c.Instance)
}

// addPresent adds an instance, or a service in it, with the severity that it has now.
func (d *derivation) addPresent(c *model.Change, i *model.Instance) {
	if !d.wantsPresent(c) {
		return
	}
	n, own := d.v.NodeByUID(i.NodeUID), explain.ChangeSeverity(c)
	severity := explain.SeverityOn(n, own, i)
	if severity != own {
		c.Reason = nodeReason(n)
	}
	d.add(watch.Consequence{Change: c, Severity: severity})
}

func (d *derivation) addNode(n *model.Node) {
	if n != nil && n.Live() && d.wantsNode(n) {
		c := state.PresentNode(d.v, n)
		d.add(watch.Consequence{Change: c, Severity: explain.ChangeSeverity(c)})
	}
}

func (d *derivation) addApp(a *model.App) {
	if a != nil && d.wantsApp(a) {
		c := state.PresentApp(d.v, a)
		d.add(watch.Consequence{Change: c, Severity: explain.PresentSeverity(d.explainer(), c)})
	}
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

package subscriptions

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/health/explain"
)

// scopeExits tells a subscriber whose key is limited to some nodes that an instance or an external service has moved to
// another node. The subscriber must not get the change itself, which shows the object at its new place. Without any
// event, it would keep the object for ever. So it gets a derived event with left, and the record from before the move.
type scopeExits struct {
	area  *Area
	scope state.Scope
	wants func(*model.Change) bool // selects the kinds of objects that the subscription has
	inner watch.Deriver            // the other derived events of the subscription; may be nil
}

var _ watch.Deriver = scopeExits{}

// withScopeExits adds the events of scopeExits to those of a deriver, which may be nil, if the scope needs them.
func (r *Area) withScopeExits(scope state.Scope, inner watch.Deriver, wants func(*model.Change) bool) watch.Deriver {
	if !isLimitedToNodes(scope) {
		return inner
	}
	return scopeExits{area: r, scope: scope, wants: wants, inner: inner}
}

func isLimitedToNodes(scope state.Scope) bool { return !scope.All() && scope.Project() == "" }

// interruptionsOf returns the watch.Spec.Interrupts of a scope. A key for some nodes must list again in two cases, in
// which its subscriber would otherwise keep objects for ever:
//
//   - One of its nodes was deleted. The key names its nodes, but an instance, a service or a problem has only the uid
//     of its node. Once the node's record is gone, their changes are hidden, even those that are yet to be read.
//   - An instance has moved out of the scope so long ago that some of its services may have been deleted since.
//     servicesBeforeMove can't find those, and their removal on the new node is hidden.
func (r *Area) interruptionsOf(scope state.Scope) func(*model.Change) string {
	if !isLimitedToNodes(scope) {
		return nil
	}
	exits := scopeExits{area: r, scope: scope}
	return func(change *model.Change) string {
		if change.Kind == model.KindNode && change.Deleted && scope.SeesNode(change.Node) {
			return "node " + string(change.Node.ID) + " was deleted, so this key no longer sees what was on that node"
		}
		isExit := change.Kind == model.KindInstance && exits.recordBeforeExit(r.View(), change) != nil
		if isExit && r.Opts.Now().Sub(change.At) >= r.Opts.TerminatedTTL {
			return "instance " + change.ObjectID + " left the nodes of this key too long ago to tell its services"
		}
		return ""
	}
}

// HasConsequences reports whether a change moves an object out of the scope, or has other derived events.
func (s scopeExits) HasConsequences(change *model.Change) bool {
	return s.innerDerives(change) || s.recordBeforeExit(s.area.View(), change) != nil
}

func (s scopeExits) innerDerives(change *model.Change) bool {
	return s.inner != nil && (change == nil || s.inner.HasConsequences(change))
}

// Consequences returns the other derived events of a change, and then the objects that it moves out of the scope.
func (s scopeExits) Consequences(cause *model.Change) (found []watch.Consequence) {
	if s.innerDerives(cause) {
		found = s.inner.Consequences(cause)
	}
	v := s.area.View()
	moved := s.recordBeforeExit(v, cause)
	if moved == nil {
		return found
	}
	for _, object := range append([]*model.Change{moved}, servicesBeforeMove(v, cause)...) {
		if s.wants(object) {
			object.At, object.Reason = cause.At, "it has moved to a node that this key may not see"
			found = append(found, watch.Consequence{Change: object, Severity: explain.ChangeSeverity(v, object), Left: true})
		}
	}
	return found
}

// recordBeforeExit returns the object of a change as it was before, if the change moves it out of the scope.
func (s scopeExits) recordBeforeExit(v View, change *model.Change) *model.Change {
	if change == nil || change.Previous == nil {
		return nil
	}
	var before *model.Change
	switch previous := change.Previous; {
	case previous.MovedInstance != nil:
		before = state.PresentInstance(v, previous.MovedInstance)
	case previous.MovedService != nil:
		before = state.PresentService(v, previous.MovedService)
	default:
		return nil
	}
	if !s.scope.SeesChange(v, before) || s.scope.SeesChange(v, change) {
		return nil
	}
	return before
}

// servicesBeforeMove returns the services that an instance had when it moved. A service that has changed since then has
// only its id and its name, because the rest of its record is from the new node.
func servicesBeforeMove(v View, move *model.Change) (objects []*model.Change) {
	if move.Instance == nil {
		return nil
	}
	for _, service := range v.ServicesOf(move.Instance.ID) {
		if service.CreatedAt.After(move.At) {
			continue
		}
		if service.Revision > move.Revision {
			service = &model.Service{
				ID:         service.ID,
				Name:       service.Name,
				InstanceID: service.InstanceID,
				CreatedAt:  service.CreatedAt,
				Status:     model.ServiceStopped,
				Health:     model.HealthUnknown,
				Restart:    service.Restart,
			}
		}
		objects = append(objects, state.PresentService(v, service))
	}
	return objects
}

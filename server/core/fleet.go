package core

import "github.com/muster-cloud/muster/model"

// Instance returns the instance, or nil when there is none.
func (s Seen) Instance(id model.InstanceID) *model.Instance {
	return s.view().Instance(id)
}

// Instances returns a page of the instances in order of their number.
func (s Seen) Instances(f *model.InstanceFilter, page model.PageInput) (*model.InstanceConnection, error) {
	return s.r.Insight.Instances(s.scope, f, page)
}

// Node returns the live node of that id or uid, or nil when there is none.
func (s Seen) Node(id string) *model.Node { return s.view().LiveNode(id) }

// ListedNode is Node, but also returns a pruned node that Nodes lists.
func (s Seen) ListedNode(id string) *model.Node { return s.view().ListedNode(id) }

// Nodes returns a page of the nodes in order of their id.
func (s Seen) Nodes(f *model.NodeFilter, page model.PageInput) (*model.NodeConnection, error) {
	return s.r.Insight.Nodes(s.scope, f, page)
}

// PendingBecause returns why each node refuses a waiting instance now, in order of the nodes' ids and limited to
// `first` nodes in the caller's scope.
func (s Seen) PendingBecause(i *model.Instance, first *int) ([]*model.Refusal, error) {
	return s.r.Fleet.PendingBecause(s.scope, i, first)
}

// FindLatestInstance is FindInstance that takes the newest terminated instance if no living one has the name.
func (s Seen) FindLatestInstance(idOrName string) (*model.Instance, error) {
	return s.r.Core.FindLatestInstance(s.scope, idOrName)
}

// FindInstance returns the instance with an id or name, or nil when there is none.
func (s Seen) FindInstance(idOrName string) (*model.Instance, error) {
	return s.r.Core.FindInstance(s.scope, idOrName)
}

// InstanceOutput returns the end of an instance's output. The change log lacks output, because it can contain secrets.
// An ephemeral instance has only one run, so an event after its end gets the output from the present record.
func (s Seen) InstanceOutput(i *model.Instance) string {
	if i.Output != "" || !i.Ephemeral || i.EndedAt == nil {
		return i.Output
	}
	if present := s.view().Instance(i.ID); present != nil {
		return present.Output
	}
	return ""
}

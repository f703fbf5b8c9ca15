package state

import (
	"context"
	"iter"

	"github.com/muster-cloud/muster/model"
)

// Scope limits a View to the part of the cluster that a caller's key is valid for. Objects outside of it do not exist
// for the caller: they are neither listed nor found, and no event mentions them.
type Scope struct {
	Key   model.KeyScope
	blind bool // the caller may read nothing
	// hasCopy reports whether a project, in lower case, is a copy of the key's. It may be nil.
	hasCopy func(project string) bool
}

// Everything is the scope of the whole cluster. It is the zero value, because guards and collectors take what they
// cannot see for absent: a View that nobody has limited must show everything.
var Everything Scope

// ScopeOf returns the scope of the context's principal. A REGISTRAR may read nothing, not even in the results of its
// own mutations.
func ScopeOf(ctx context.Context) Scope {
	switch p := model.PrincipalOf(ctx); p.Role {
	case model.Admin:
		return Everything
	case model.Registrar:
		return Scope{blind: true}
	case model.Deployer:
		return DeployerScope(p)
	default:
		return Scope{Key: p.Scope}
	}
}

// DeployerScope returns ProjectScope with the copies of the project.
func DeployerScope(p model.Principal) Scope {
	s := ProjectScope(p.Scope)
	s.hasCopy = p.HasCopy
	return s
}

// ProjectScope returns the scope of a DEPLOYER. It has nothing if an older server has dropped the key's project.
func ProjectScope(key model.KeyScope) Scope { return Scope{Key: key, blind: key.Project == ""} }

// All reports whether the scope is the whole cluster.
func (s Scope) All() bool { return !s.blind && len(s.Key.Nodes) == 0 && s.Key.Project == "" }

// SeesNode reports whether the node is in the scope.
func (s Scope) SeesNode(n *model.Node) bool {
	return s.All() || !s.blind && n != nil && s.Key.HasNode(n.ID)
}

// SeesInstance reports whether the instance is in the scope. An instance without a node is, when the node that it is
// pinned to is.
func (s Scope) SeesInstance(v View, i *model.Instance) bool {
	if s.All() {
		return true
	}
	if i == nil {
		return false
	}
	if s.Project() != "" {
		return s.projectHasInstance(v, i)
	}
	on := i.NodeUID
	if on == "" {
		on = i.PinnedNode
	}
	return s.SeesNode(v.NodeByUID(on))
}

// seesExternal reports whether the scope has the project or the node of an external service.
func (s Scope) seesExternal(v View, service *model.Service) bool {
	switch {
	case s.All():
		return true
	case s.Project() == "":
		return s.SeesNode(v.NodeByUID(service.External.NodeUID))
	case service.Gone() && service.CreatedAt.Before(s.lastHandover(v).At):
		return false
	}
	return s.Project() == ProjectOfService(v, service)
}

// SeesChange reports whether the changed object is in the scope. Internal changes are in no scope. A key with a
// scope sees only the kinds that are listed here.
func (s Scope) SeesChange(v View, c *model.Change) bool {
	switch {
	case c.Internal(), IsProblemMark(c), s.blind:
		return false
	case s.All():
		return true
	case c.Service != nil && c.Service.External != nil:
		return !s.precedesHandover(v, c) && s.seesExternal(v, c.Service)
	case s.Project() != "":
		return !s.precedesHandover(v, c) && s.asOfChange(v, c).projectHasChange(v, c)
	}
	switch c.Kind {
	case model.KindNode:
		return s.SeesNode(c.Node)
	case model.KindInstance:
		return s.SeesInstance(v, c.Instance)
	case model.KindService:
		return c.Service != nil && (s.SeesInstance(v, InstanceOfChanged(v, c)) || s.seesNodeOfRemoval(v, c))
	case model.KindCluster:
		return s.seesCondition(model.ConditionName(c.ObjectID))
	case model.KindProblem:
		return c.Stored != nil && SeesProblem(v, s, Problems.Changed(c))
	case model.KindImage, model.KindRegistration:
		return true
	}
	return false
}

// seesNodeOfRemoval reports whether a change removes or deletes a service while its instance is on a node of the scope.
// The instance may have moved since, and a subscriber that catches up must still learn of the removal.
func (s Scope) seesNodeOfRemoval(v View, c *model.Change) bool {
	return c.Previous != nil && c.Previous.Instance != nil && s.SeesNode(v.NodeByUID(c.Previous.Instance.NodeUID))
}

// seen drops the instances outside of the scope.
func (v View) seen(all iter.Seq[*model.Instance]) iter.Seq[*model.Instance] {
	if v.Scope.All() {
		return all
	}
	return Where(all, func(i *model.Instance) bool { return v.Scope.SeesInstance(v, i) })
}

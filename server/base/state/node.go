package state

import (
	"cmp"
	"iter"

	"github.com/muster-cloud/muster/model"
)

const (
	tableNode table[model.Node] = "node"

	bySubnet    = "subnet"
	byBirth     = "birth" // hash of the birth token of the node's agent
	byMovesData = "movesData"
)

func nodes() kind[model.NodeUID, model.Node] {
	return kind[model.NodeUID, model.Node]{
		table: tableNode, log: model.KindNode,
		key:      func(n *model.Node) model.NodeUID { return n.UID },
		revision: func(n *model.Node) *int64 { return &n.Revision },

		loaded: func(s *model.State) []*model.Node { return s.Nodes },
		saved:  func(b *model.Batch) (*[]*model.Node, *[]model.NodeUID) { return &b.Nodes, &b.DeletedNodes },
		logged: func(c *model.Change) **model.Node { return &c.Node },

		indexes:   nodeIndexes,
		name:      func(n *model.Node) string { return string(n.ID) },
		status:    func(n *model.Node) (string, string) { return string(n.Status), n.StatusReason },
		mayBecome: mayBecome[model.NodeStatus],
		changed:   (*Batch).nodeChanged,

		changedFacets: nodeFacets,
	}
}

func nodeFacets(_ View, before, after *model.Node) *model.Facets {
	facets := &model.Facets{
		Labels:      before.Labels,
		Role:        before.Role,
		Schedulable: before.Schedulable,
		Severity:    NodeVerdict(before).Severity,
	}
	facets.HadOtherReason = facets.Severity == NodeVerdict(after).Severity && NodeReason(before) != NodeReason(after)
	return facets
}

func nodeIndexes() []*tableIndex {
	return []*tableIndex{
		index(byName, func(n *model.Node) model.NodeID { return n.ID }, text),
		index(bySubnet, func(n *model.Node) string { return n.Subnet }, text),
		index(byBirth, func(n *model.Node) string { return n.BirthHash }, optional),
		index(byMovesData, movesDataKey, optional),
		labelIndex(nodeLabels),
	}
}

func movesDataKey(n *model.Node) string {
	if n.Live() && n.Drain != nil && n.Drain.MovesData {
		return byMovesData
	}
	return ""
}

// NodesMovingData walks the nodes whose drains have data to move.
func NodesMovingData(v View) iter.Seq[*model.Node] { return tableNode.all(v, byMovesData, byMovesData) }

// nodeChanged updates the peers, the free subnets and the node's allocation.
func (b *Batch) nodeChanged(c change[model.Node]) {
	b.movePeer(c.before, c.after)
	b.moveSubnet(c.before, c.after)
	b.expireMaintenancesOf(c)
	noteRelabeling(b, string(cmp.Or(c.after, c.before).UID), c, nodeLabels)
	n := c.after
	if n == nil {
		b.deallocate(c.before.UID)
		return
	}
	u := *b.View.Allocation(n.UID)
	if c.desired {
		n.DesiredRevision, u.DesiredRevision = n.Revision, n.Revision
	}
	if n.StatusSince.IsZero() || c.before == nil || c.before.Status != n.Status {
		n.StatusSince = b.meta.at
	}
	if at := b.seen(n.UID); !at.IsZero() {
		n.LastSeen = Stamp(at) // else the row would take back what was flushed
	}
	u.wasFailing = u.wasFailing || n.HasCondition(model.LaunchesFailing, "")
	b.allocate(&u)
	b.CapacityFreed = true
}

// Node writes a node. The caller passes a copy and does not change it afterwards.
func (w *Writes) Node(n *model.Node, reason string) { w.add(nodes().write(n, reason)) }

// AssignNode writes a node and raises its desired revision.
func (w *Writes) AssignNode(n *model.Node, reason string) { w.add(nodes().assign(n, reason)) }

// ForgetNode deletes a pruned or removed node to which nothing refers.
func (w *Writes) ForgetNode(n *model.Node, reason string) { w.add(nodes().remove(n, reason)) }

// NodeByUID returns the node, pruned and removed ones included, or nil.
func (v View) NodeByUID(uid model.NodeUID) *model.Node {
	return v.redactNode(tableNode.get(v, byID, uid))
}

// NodeByBirth returns the node whose agent registered with the birth token of that hash, or nil.
func (v View) NodeByBirth(hash string) *model.Node { return tableNode.get(v, byBirth, hash) }

// LiveNode returns the node with that id or uid. It returns nil when there is none or when it was pruned or removed.
func (v View) LiveNode(id string) *model.Node {
	for n := range v.NodesNamed(model.NodeID(id)) {
		if n.Live() && v.Scope.SeesNode(n) {
			return n
		}
	}
	if n := v.NodeByUID(model.NodeUID(id)); n != nil && n.Live() && v.Scope.SeesNode(n) {
		return n
	}
	return nil
}

// IsLostNode reports whether a node was pruned, and nobody has given it up.
func IsLostNode(n *model.Node) bool { return n.Status == model.Pruned && !n.Forgotten }

// ListedNode returns the node that lists and boards show for an id or uid, or nil. That is the live node with the name,
// or else the lost node that was pruned last. Without the lost node, a board would turn green during its outage.
func (v View) ListedNode(id string) *model.Node {
	if n := v.listedNamesake(model.NodeID(id)); n != nil {
		return n
	}
	if n := v.NodeByUID(model.NodeUID(id)); n != nil && v.ListsNode(n) {
		return n
	}
	return nil
}

// ListsNode reports whether lists and boards show a node; see ListedNode.
func (v View) ListsNode(n *model.Node) bool {
	if !IsLostNode(n) {
		return n.Live() && v.Scope.SeesNode(n)
	}
	listed := v.listedNamesake(n.ID)
	return listed != nil && listed.UID == n.UID
}

func (v View) listedNamesake(id model.NodeID) (listed *model.Node) {
	for n := range v.NodesNamed(id) {
		if n.Live() {
			listed = n
			break
		}
		if IsLostNode(n) && (listed == nil || n.StatusSince.After(listed.StatusSince)) {
			listed = n
		}
	}
	if listed == nil || !v.Scope.SeesNode(listed) {
		return nil
	}
	return listed
}

// Nodes walks all nodes in order of their id, pruned and removed ones included.
func (v View) Nodes() iter.Seq[*model.Node] { return v.redactNodes(tableNode.all(v, byName)) }

// NodesFrom walks the nodes from an id on. An empty id means all nodes.
func (v View) NodesFrom(id model.NodeID) iter.Seq[*model.Node] {
	return v.redactNodes(tableNode.from(v, byName, id))
}

// NodesNamed walks the nodes of that id: at most one is live, the others were pruned or removed.
func (v View) NodesNamed(id model.NodeID) iter.Seq[*model.Node] {
	return v.redactNodes(tableNode.all(v, byName, id))
}

// NodesInSubnet walks the nodes with that subnet, pruned and removed ones included.
func (v View) NodesInSubnet(subnet string) iter.Seq[*model.Node] {
	return tableNode.all(v, bySubnet, subnet)
}

// LiveNodes walks the nodes that are in the registry, in order of their id.
func (v View) LiveNodes() iter.Seq[*model.Node] {
	return Where(v.Nodes(), func(n *model.Node) bool { return n.Live() && v.Scope.SeesNode(n) })
}

// WalkNodes walks the live nodes that keep selects. The scope of a project has no events of nodes.
func (v View) WalkNodes(keep func(*model.Node) bool) Walk {
	return nodes().walk(v, byName, func(n *model.Node) bool {
		return v.Scope.Project() == "" && v.ListsNode(n) && keep(n)
	})
}

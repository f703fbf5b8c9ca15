package network

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/mesh"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

const planRest, restPerNode, restPerPair = 10 * time.Millisecond, time.Millisecond, 5 * time.Microsecond

// restBetweenPlans returns the least time between two plans for a node. The plans of all nodes examine every pair, so
// in a large cluster the rest grows with the pairs, or continuous changes would occupy the server.
func restBetweenPlans(nodes int) time.Duration {
	n := time.Duration(nodes)
	return planRest + max(n*restPerNode, n*n*restPerPair)
}

// pathReports has the last report of each node. After a restart of the server, agents report again.
type pathReports struct {
	mu      sync.Mutex
	byNode  map[model.NodeUID]*pathReport
	current *pathSnapshot // nil: something has changed
}

type pathReport struct {
	mesh.Report
	incarnation int64
	seen        netip.Addr
	followers   int
}

type pathSnapshot struct {
	*mesh.Cluster
	tag      string
	nodes    map[model.NodeUID]*model.Node
	outdated chan struct{} // closed at the next change
}

// dropSnapshot wakes all followers. The caller holds the lock.
func (p *pathReports) dropSnapshot() {
	if p.current != nil {
		close(p.current.outdated)
		p.current = nil
	}
}

// UpdatePaths has new plans made if a commit has changed what they depend on.
func (r *Area) UpdatePaths(changes []*model.Change) {
	r.paths.mu.Lock()
	defer r.paths.mu.Unlock()
	s := r.paths.current
	if s != nil && (s.tag != r.PeersTag(r.View()) || slices.ContainsFunc(changes, s.isOutdatedBy)) {
		r.paths.dropSnapshot()
	}
}

func (s *pathSnapshot) isOutdatedBy(c *model.Change) bool {
	if c.Node == nil {
		return false
	}
	before := s.nodes[c.Node.UID]
	return before == nil || before.Status != c.Node.Status || before.Incarnation != c.Node.Incarnation ||
		!slices.Equal(before.Features, c.Node.Features)
}

func (r *Area) snapshotPaths() *pathSnapshot {
	p := &r.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current != nil {
		return p.current
	}
	v := r.View()
	s := &pathSnapshot{tag: r.PeersTag(v), nodes: map[model.NodeUID]*model.Node{}, outdated: make(chan struct{})}
	var nodes []mesh.Node
	for n := range v.LiveNodes() {
		if base.IsFormerNode(v, n.UID) {
			continue
		}
		s.nodes[n.UID] = n
		node := mesh.Node{ID: n.ID, UID: n.UID, Unable: base.MissingFeature(n, []string{model.FeaturePaths})}
		node.Addr, _ = netip.ParseAddr(n.Addr) // checked at the registration
		if report := p.byNode[n.UID]; report != nil && node.Unable == "" {
			node.Report = report.Report
			node.Seen = report.seen
			node.Present = report.followers > 0 && report.incarnation == n.Incarnation && n.Status == model.Healthy
		}
		nodes = append(nodes, node)
	}
	maps.DeleteFunc(p.byNode, func(uid model.NodeUID, _ *pathReport) bool { return s.nodes[uid] == nil })
	s.Cluster = mesh.NewCluster(nodes, r.Opts.EncryptPaths)
	p.current = s
	return s
}

// ReportPaths takes the results of a node's probes; false: a later report has arrived before. INVALID: the data is
// malformed; CONFLICT: another node has the same key.
func (r *Area) ReportPaths(ctx context.Context, in model.ReportPathsInput) (accepted bool, err error) {
	v := r.View()
	if _, err := r.CallingNode(ctx, v, in.UID, in.Incarnation); err != nil {
		return false, err
	}
	var report mesh.Report
	if json.Unmarshal(in.Data, &report) != nil || report.Key == "" || len(report.Key) > model.MaxNameBytes {
		return false, model.InvalidField("data", "it is not an agent's report about its paths")
	}
	report.Problem = model.Printable(report.Problem, 200)
	p := &r.paths
	p.mu.Lock()
	defer p.mu.Unlock()
	for uid, other := range p.byNode {
		if uid != in.UID && other.Key == report.Key {
			return false, model.Errorf(model.Conflict,
				"another node has this key for tunnels: stop the agent, and delete tunnel/ in its state directory")
		}
	}
	known := p.byNode[in.UID]
	if known == nil || known.incarnation != in.Incarnation {
		known = &pathReport{incarnation: in.Incarnation}
		p.byNode[in.UID] = known
	}
	if report.Sequence < known.Sequence {
		return false, nil
	}
	known.Report = report
	seen, _ := netip.ParseAddr(model.PrincipalOf(ctx).Addr) // may be unknown
	known.seen = seen.Unmap()
	p.dropSnapshot()
	return true, nil
}

func (p *pathReports) reportOf(uid model.NodeUID) *pathReport {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byNode[uid]
}

func (p *pathReports) countFollowers(report *pathReport, change int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	report.followers += change
	p.dropSnapshot()
}

// ServePlans passes a node's plan to yield, in parts, and then each new one. UNAVAILABLE: the agent must report first;
// UNKNOWN_NODE: it must register again; SUPERSEDED: it must stop.
func (r *Area) ServePlans(
	ctx context.Context, uid model.NodeUID, incarnation int64, yield func(*model.DirectoryPart) error,
) error {
	if _, err := r.CallingNode(ctx, r.View(), uid, incarnation); err != nil {
		return err
	}
	report := r.paths.reportOf(uid)
	if report == nil || report.incarnation != incarnation {
		return model.Errorf(model.Unavailable, "this server has no report of the node: call reportPaths first")
	}
	r.paths.countFollowers(report, 1)
	defer r.paths.countFollowers(report, -1)
	for sent := []byte(nil); ctx.Err() == nil; {
		s := r.snapshotPaths()
		own, err := r.CallingNode(ctx, r.View(), uid, incarnation)
		if err != nil {
			return err
		}
		plan := s.Plan(own.ID)
		plan.Peers = s.tag
		if sent, err = sendIfChanged(plan, sent, yield); err != nil {
			return err
		}
		delay.Sleep(ctx, restBetweenPlans(len(s.nodes)))
		select {
		case <-s.outdated:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// sendIfChanged returns the encoded plan.
func sendIfChanged(plan *mesh.Plan, sent []byte, yield func(*model.DirectoryPart) error) ([]byte, error) {
	text, err := json.Marshal(plan)
	if err != nil || bytes.Equal(text, sent) {
		return text, err
	}
	if err := base.SendParts(text, yield); err != nil {
		return nil, err
	}
	return text, nil
}

package explain

import (
	"net"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	// sameOutage is the time within which a server and a node must fall silent to have one cause.
	sameOutage = time.Minute
	// shutdownTakes is the time by which an agent may outlive the server on a machine that is shut down.
	shutdownTakes = 5 * time.Second
)

// judgeServers returns SERVERS_AT_RISK for each server that has a problem, or else for the cluster. The loss of a server
// is another problem than its earlier ones.
func (e Explainer) judgeServers(c *model.Condition) (found []*Finding) {
	for _, s := range e.Facts.ListServers() {
		if len(s.Problems) == 0 {
			continue
		}
		f := e.judgeCondition(c)
		f.Key = KeyOf(f.Key, s.Name)
		f.Name = s.Name
		f.Summary = "server " + s.Name + ": " + s.Problems[0]
		f.Covered = len(found) > 0
		if s.Status == model.ServerUnreachable {
			f.Key = KeyOf(f.Key, string(s.Status))
			f.trace = func(t Tracer, f *Finding) { t.traceLostServer(f, s, c.Since) }
		}
		found = append(found, f)
	}
	if found == nil {
		return []*Finding{e.judgeCondition(c)}
	}
	return found
}

// traceLostServer blames a node that has died with its server. A silent server is noticed before a silent node, so a
// new risk waits for the node's next heartbeat.
func (t Tracer) traceLostServer(f *Finding, s *model.Server, since time.Time) {
	n := t.nodeOfServer(s)
	if n == nil {
		return
	}
	seen := t.Facts.LastSeen(n)
	if s.LastContact != nil && !seen.IsZero() && s.LastContact.Sub(seen) > sameOutage {
		return
	}
	t.BlameNode(f, n.UID)
	f.Expected = f.Cause == "" && t.Now.Sub(since).Abs() < sameOutage && seen.Before(since.Add(shutdownTakes))
}

// nodeOfServer returns the only node with the address of a server, or else the only one with its name as host name,
// or nil.
func (t Tracer) nodeOfServer(s *model.Server) *model.Node {
	host, _, _ := net.SplitHostPort(s.Address)
	current := state.Where(t.View.Nodes(), func(n *model.Node) bool { return n.Live() || t.deadNode(n.UID) != "" })
	for _, matches := range []func(*model.Node) bool{
		func(n *model.Node) bool { return n.Addr == host },
		func(n *model.Node) bool { return n.Hostname == s.Name },
	} {
		if found := slices.Collect(state.Where(current, matches)); len(found) == 1 {
			return found[0]
		}
	}
	return nil
}

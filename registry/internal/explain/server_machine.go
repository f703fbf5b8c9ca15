package explain

import (
	"net"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const (
	// sameOutage is the time within which a server and a node must fall silent to have one cause.
	sameOutage = time.Minute
	// shutdownTakes is the time by which an agent may outlive the server on a machine that is shut down.
	shutdownTakes = 5 * time.Second
)

// traceServers blames a dead node for SERVERS_AT_RISK, if each server with a problem has died with its node. A silent
// server is noticed before a silent node, so the condition waits for the node's next heartbeat.
func (t tracer) traceServers(servers []*model.Server) {
	f := t.Problems[ConditionSubject(model.ServersAtRisk)]
	if f == nil {
		return
	}
	var cause string
	var undecided bool
	for _, s := range servers {
		if len(s.Problems) == 0 {
			continue
		}
		n := t.nodeOfServer(s)
		if n == nil || s.Status != model.ServerUnreachable {
			return
		}
		seen := t.Facts.LastSeen(n)
		switch {
		case s.LastContact != nil && !seen.IsZero() && s.LastContact.Sub(seen) > sameOutage:
			return
		case t.deadNode(n.UID) != "":
			cause = nodeSubject(n)
		case t.awaitsHeartbeat(seen):
			undecided = true
		default:
			return
		}
	}
	f.Expected = undecided
	t.setCause(f, cause)
}

// awaitsHeartbeat reports whether the risk to the servers is new, and a node has been silent since it began.
func (t tracer) awaitsHeartbeat(seen time.Time) bool {
	return slices.ContainsFunc(t.Facts.Conditions(), func(c *model.Condition) bool {
		return c.Name == model.ServersAtRisk && t.Now.Sub(c.Since).Abs() < sameOutage &&
			seen.Before(c.Since.Add(shutdownTakes))
	})
}

// nodeOfServer returns the only node with the address of a server, or else the only one with its name as host name,
// or nil.
func (t tracer) nodeOfServer(s *model.Server) *model.Node {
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

package agent

import (
	"context"
	"net/netip"
	"slices"
)

// callerLister is a Driver that lists the clients connected to a machine's ports.
type callerLister interface {
	Callers(ctx context.Context, machine string) ([]netip.Addr, error)
}

// hasIngressConnections reports whether a replica of an app with a host has a connection from outside the instances.
// An ingress closes idle connections after a second, so such a replica still gets requests or works on them.
func (a *Agent) hasIngressConnections(ctx context.Context, machine string) bool {
	lister, ok := a.o.Driver.(callerLister)
	if !ok || !a.directory.isHosted(machine) {
		return false
	}
	callers, _ := lister.Callers(ctx, machine) // a machine that has ended has none
	c := a.directory
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(callers, func(from netip.Addr) bool {
		return !from.IsLoopback() && c.records.MemberAt(from) == nil && c.records.AppAt(from) == nil
	})
}

func (c *directoryCopy) isHosted(machine string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.records == nil || c.records.Machine(machine) == nil {
		return false
	}
	app := c.records.App(c.records.Machine(machine).App)
	return app != nil && app.Hosted
}

// isLastReplica reports whether the ingress has no other replica for the app of a machine, and so holds its requests.
func (a *Agent) isLastReplica(machine string) bool {
	c := a.directory
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.records == nil || c.records.Machine(machine) == nil {
		return false
	}
	return len(c.records.Backends(c.records.Machine(machine).App)) == 0
}

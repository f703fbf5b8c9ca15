package agent

import (
	"context"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/delay"
)

// serveNames keeps the name server of the machines running until ctx ends.
func (a *Agent) serveNames(ctx context.Context) error {
	if names, ok := a.o.Driver.(driver.Names); ok {
		names.ServeNames(ctx)
	}
	return nil
}

// updateResolvers keeps the name servers of running machines up to date until ctx ends. The name servers of the host
// change with its network, and may be unknown when the host starts.
func (a *Agent) updateResolvers(ctx context.Context) error {
	resolvers, ok := a.o.Driver.(driver.Resolvers)
	if !ok {
		return nil
	}
	for told := ""; ; {
		failure := ""
		if err := resolvers.UpdateResolvers(ctx); err != nil {
			failure = err.Error()
		}
		if failure != "" && failure != told && ctx.Err() == nil {
			a.o.Logger.Warn("instances may have outdated name servers; retrying", "node", a.o.ID, "err", failure)
		}
		told = failure
		if !delay.Sleep(ctx, delay.Aligned(a.interval())) {
			return nil
		}
	}
}

package agentcalls

import (
	"context"

	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// QueueNudges informs the agents whose assignments a batch has changed. It does not block.
func (r *Area) QueueNudges(b *state.Batch) {
	v := r.View()
	for uid, n := range b.Nudges {
		node := v.NodeByUID(uid)
		if node == nil || !node.Live() || r.Requests.nudgeIfHidden(node) {
			continue
		}
		n.UID, n.Secure = uid, node.Secure
		n.Addr, n.Port, n.Incarnation = node.Addr, node.Port, node.Incarnation
		select {
		case r.nudges <- n:
		default: // the answer to the next heartbeat informs the agent
		}
	}
}

// nudgers is the number of agents that are called in parallel.
const nudgers = 4

func (r *Area) sendNudges(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case n := <-r.nudges:
			if core.IsFormerNode(r.View(), n.UID) {
				continue
			}
			if err := r.Agents.Nudge(ctx, n); err != nil {
				r.Logger.Debug("nudge failed; the next heartbeat informs the agent", "instance", n.Instance, "err", err)
			}
		}
	}
}

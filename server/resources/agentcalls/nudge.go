package agentcalls

import (
	"context"
	"sync"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
)

// QueueNudges informs the agents whose assignments a batch has changed. It uses their connection, or else calls their
// port. It does not block.
func (r *Area) QueueNudges(b *state.Batch) {
	v := r.View()
	for uid, n := range b.Nudges {
		node := v.NodeByUID(uid)
		if node == nil || !node.Live() || r.Requests.nudge(node) {
			continue
		}
		n.UID, n.Secure = uid, node.Secure
		n.Addr, n.Port, n.Incarnation = node.Addr, node.Port, node.Incarnation
		r.nudges.add(n)
	}
}

// nudgers is the number of agents that are called in parallel.
const nudgers = 16

func (r *Area) sendNudges(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.nudges.due:
			if n, ok := r.nudges.take(); ok {
				r.sendNudge(ctx, n)
				r.nudges.finish(n.UID)
			}
		}
	}
}

func (r *Area) sendNudge(ctx context.Context, n state.Nudge) {
	if base.IsFormerNode(r.View(), n.UID) {
		return
	}
	if err := r.Agents.Nudge(ctx, n); err != nil {
		r.Logger.Debug("nudge failed; the next heartbeat informs the agent", "instance", n.Instance, "err", err)
	}
}

// nudgeQueue has the nudges that wait for a call. An agent fetches all of its assignments, so the newest nudge of a
// node replaces earlier ones. A node has one call at a time: one that hangs does not occupy all nudgers.
type nudgeQueue struct {
	due chan struct{} // ready is not empty

	mu      sync.Mutex
	newest  map[model.NodeUID]state.Nudge
	calling map[model.NodeUID]bool
	ready   []model.NodeUID // have a nudge and no call, in the order of arrival
}

func newNudgeQueue() *nudgeQueue {
	return &nudgeQueue{
		due:     make(chan struct{}, 1),
		newest:  map[model.NodeUID]state.Nudge{},
		calling: map[model.NodeUID]bool{},
	}
}

func (q *nudgeQueue) add(n state.Nudge) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, waits := q.newest[n.UID]; !waits && !q.calling[n.UID] {
		q.ready = append(q.ready, n.UID)
		controller.Wake(q.due)
	}
	q.newest[n.UID] = n
}

// take returns the next nudge. Call finish after sending it.
func (q *nudgeQueue) take() (state.Nudge, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.ready) == 0 {
		return state.Nudge{}, false
	}
	n := q.newest[q.ready[0]]
	q.ready = q.ready[1:]
	delete(q.newest, n.UID)
	q.calling[n.UID] = true
	if len(q.ready) > 0 {
		controller.Wake(q.due)
	}
	return n, true
}

func (q *nudgeQueue) finish(uid model.NodeUID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.calling, uid)
	if _, waits := q.newest[uid]; waits {
		q.ready = append(q.ready, uid)
		controller.Wake(q.due)
	}
}

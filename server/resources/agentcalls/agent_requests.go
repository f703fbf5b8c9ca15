package agentcalls

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
)

// Requests forwards requests of the server to agents. Each agent opens a connection and waits on it for requests.
// They are not part of the state: a restart of the server drops them.
type agentRequests struct {
	mu     sync.Mutex
	agents map[model.NodeUID]*connectedAgent
	last   int64 // id of the newest request
}

type connectedAgent struct {
	incarnation int64
	requests    chan *model.AgentRequest
	nudged      chan struct{} // holds at most one nudge
	gone        chan struct{} // closed when the connection ends
	waiting     map[int64]chan<- *model.AgentAnswerInput
}

// connect adds the connection of an agent and ends the earlier one of the same node.
func (d *agentRequests) connect(uid model.NodeUID, incarnation int64) *connectedAgent {
	v := &connectedAgent{
		incarnation: incarnation,
		requests:    make(chan *model.AgentRequest),
		nudged:      make(chan struct{}, 1),
		gone:        make(chan struct{}),
		waiting:     map[int64]chan<- *model.AgentAnswerInput{},
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.agents == nil {
		d.agents = map[model.NodeUID]*connectedAgent{}
	}
	if before := d.agents[uid]; before != nil {
		close(before.gone)
	}
	d.agents[uid] = v
	return v
}

// disconnect removes a connection unless a newer one has replaced it.
func (d *agentRequests) disconnect(uid model.NodeUID, v *connectedAgent) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.agents[uid] == v {
		delete(d.agents, uid)
		close(v.gone)
	}
}

func (d *agentRequests) agent(uid model.NodeUID) *connectedAgent {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.agents[uid]
}

// awaitAgent gives the agent of a node a few seconds to connect, as it needs after its start or that of the server.
func (d *agentRequests) awaitAgent(ctx context.Context, uid model.NodeUID) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for d.agent(uid) == nil && delay.Sleep(ctx, 50*time.Millisecond) {
	}
}

// impliesSocketNudges reports whether agents with a feature take nudges on their connection. Other agents would answer
// them as unknown requests.
func impliesSocketNudges(feature string) bool {
	return feature == agentport.SocketNudges || feature == agentport.Moved || feature == model.FeaturePaths
}

// nudge nudges the agent of a node on its connection, and reports whether it could.
func (d *agentRequests) nudge(n *model.Node) bool {
	v := d.agent(n.UID)
	if v == nil || v.incarnation != n.Incarnation || !slices.ContainsFunc(n.Features, impliesSocketNudges) {
		return false
	}
	controller.Wake(v.nudged)
	return true
}

// Ask sends a request to the agent of a node and waits for the answer. It returns nil when the agent is not connected
// or disconnects.
func (d *agentRequests) Ask(
	ctx context.Context, uid model.NodeUID, request model.AgentRequest,
) (*model.AgentAnswerInput, error) {
	v := d.agent(uid)
	if v == nil {
		return nil, nil
	}
	answer := make(chan *model.AgentAnswerInput, 1)
	d.mu.Lock()
	d.last++
	request.ID = d.last
	v.waiting[request.ID] = answer
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(v.waiting, request.ID)
	}()
	select {
	case v.requests <- &request:
	case <-v.gone:
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case a := <-answer:
		return a, nil
	case <-v.gone:
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// answer delivers the answer of an agent and reports whether a caller still waited for it.
func (d *agentRequests) answer(in *model.AgentAnswerInput) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	v := d.agents[in.UID]
	if v == nil || v.incarnation != in.Incarnation || v.waiting[in.ID] == nil {
		return false
	}
	v.waiting[in.ID] <- in // buffered
	delete(v.waiting, in.ID)
	return true
}

// AgentRequests passes the server's requests for a node's agent to yield. It returns when ctx ends, when yield fails,
// or with CONFLICT when a newer connection of the node replaces this one. UNKNOWN_NODE: the agent must register again;
// SUPERSEDED: it must stop.
func (r *Area) AgentRequests(
	ctx context.Context, uid model.NodeUID, incarnation int64, yield func(*model.AgentRequest) error,
) error {
	node, err := r.CallingNode(ctx, r.View(), uid, incarnation)
	if err != nil {
		return err
	}
	v := r.Requests.connect(uid, incarnation)
	defer r.Requests.disconnect(uid, v)
	r.Requests.nudge(node) // for changes while it was not connected
	for {
		select {
		case <-v.nudged:
			if err := yield(&model.AgentRequest{ID: agentport.NudgeID}); err != nil {
				return err
			}
			r.SocketNudges.Add(1)
		case request := <-v.requests:
			if err := yield(request); err != nil {
				return err
			}
		case <-v.gone:
			return model.Errorf(model.Conflict, "a newer connection of the node replaced this one")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// AnswerAgentRequest delivers the answer of an agent and reports whether a caller still waited for it.
func (r *Area) AnswerAgentRequest(ctx context.Context, in model.AgentAnswerInput) (wanted bool, err error) {
	if err := in.Validate(); err != nil {
		return false, err
	}
	if _, err := r.CallingNode(ctx, r.View(), in.UID, in.Incarnation); err != nil {
		return false, err
	}
	return r.Requests.answer(&in), nil
}

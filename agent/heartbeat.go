package agent

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// sendHeartbeats sends a heartbeat in each interval. It returns nil when the node has to register again, and an error
// when the agent must stop.
func (a *Agent) sendHeartbeats(ctx context.Context) error {
	retry := loop.NewPauses(a.options.Random)
	failures := a.newFailureLog("a heartbeat failed")
	wait := a.jittered(a.interval())
	for a.registerDue.Sleep(ctx, wait) {
		if a.relocate(ctx) || !a.isRegistered() {
			return nil
		}
		err := a.sendHeartbeat(ctx)
		switch {
		case err == nil:
			retry.Reset()
			failures.LogRecovery()
			wait = a.jittered(a.interval())
			continue
		case ctx.Err() != nil:
			return nil
		case isFatal(err):
			return err
		case a.refusedByOther(err):
			return nil
		case model.CodeOf(err) == model.UnknownNode:
			a.markUnregistered()
			return nil
		}
		a.traffic.TriggerRoutes()
		wait = min(retry.Next(), a.interval())
		failures.LogFailure(ctx, err, wait)
	}
	return nil
}

func (a *Agent) sendHeartbeat(ctx context.Context) error {
	self, _ := a.identity()
	tryCtx, cancel := context.WithTimeout(ctx, a.interval())
	defer cancel()
	now := time.Now().UTC()
	a.mu.Lock()
	input := model.HeartbeatInput{
		UID:         self.UID,
		Incarnation: self.Incarnation,
		SentAt:      &now,
		Usage:       a.usage.Last(),
		Conditions:  a.conditions.All(),
	}
	a.mu.Unlock()
	began := time.Now()
	beat, err := a.options.Registry.Heartbeat(tryCtx, input)
	a.contact.noteHeartbeat(began, err)
	if err != nil {
		return err
	}
	a.mu.Lock()
	a.setIntervalLocked(beat.NextBeatIn)
	if beat.ReportSequence != a.state.acceptedSequence {
		a.state.accepted = nil // the registry has restarted, or has applied a late report
	}
	desired := a.state.desired
	a.mu.Unlock()
	a.traffic.SetPeersTag(beat.Peers)
	isOutdated := desired == nil || desired.Epoch != beat.Epoch || desired.DesiredRevision != beat.DesiredRevision
	if isOutdated || hasLeases(desired) {
		a.fetchDue.Raise()
	}
	a.passDue.Raise() // in case the driver has missed a change
	a.reportDue.Raise()
	a.traffic.TriggerRoutes()
	return nil
}

// explainRefusal returns the error for a connection that the registry has ended with FORBIDDEN. A heartbeat finds out
// whether the key has become invalid: its error contains the next step, which does not fit into the message that closes
// a connection.
func (a *Agent) explainRefusal(ctx context.Context, refusal error) error {
	err := a.sendHeartbeat(ctx)
	joined := a.options.Credentials != nil
	switch {
	case joined && auth.IsOtherCluster(err):
		return err
	case model.CodeOf(err) == model.Unauthenticated:
		return model.Errorf(model.Forbidden, "%w", err)
	case joined && err != nil:
		return err
	case joined: // the key is valid: a server with another database refused it for a moment
		return model.Errorf(model.Unavailable, "%w", refusal)
	}
	return refusal
}

// announceTimeout limits how long a stopping agent waits for its server.
const announceTimeout = 2 * time.Second

// announceShutdown tells the registry that the agent stops. If that fails, the registry notices that the heartbeats are
// missing.
func (a *Agent) announceShutdown(ctx context.Context) {
	self, _ := a.identity()
	if !a.isRegistered() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	input := model.HeartbeatInput{UID: self.UID, Incarnation: self.Incarnation, Stopping: true}
	if _, err := a.options.Registry.Heartbeat(ctx, input); err != nil {
		a.options.Logger.Debug("the server was not informed that the agent stops", "node", a.options.ID, "err", err)
	}
}

func (a *Agent) interval() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.interval
}

func (a *Agent) setIntervalLocked(interval time.Duration) {
	if interval > 0 {
		a.state.interval = interval
	}
}

// jittered returns an interval minus up to a tenth, so that nodes which started together spread their heartbeats.
func (a *Agent) jittered(interval time.Duration) time.Duration {
	return interval - time.Duration(a.options.Random()*float64(interval/10))
}

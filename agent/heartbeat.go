package agent

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

// beat registers the node and sends heartbeats. No other part of the agent can delay it.
func (a *Agent) beat(ctx context.Context) error {
	first := true
	for ctx.Err() == nil {
		if err := a.register(ctx, first); err != nil {
			return err
		}
		first = false
		if err := a.beatWhileKnown(ctx); err != nil {
			return err
		}
	}
	return nil
}

// register registers the node, and retries until the registry accepts it. It returns an error if retries are useless,
// and nil when ctx ends.
func (a *Agent) register(ctx context.Context, first bool) error {
	p, away := a.newPauses(), a.newFailureLog("the node is not registered yet")
	for {
		if a.atOtherCluster() && !delay.Sleep(ctx, a.jittered(otherClusterPause)) {
			return nil
		}
		a.relocate(ctx)
		err := a.registerOnce(ctx)
		switch {
		case err == nil || ctx.Err() != nil:
			return nil
		case final(err) || first && a.hopeless(err):
			return err
		case a.refusedByOther(err):
			a.traffic.TriggerRoutes()
			continue
		}
		a.traffic.TriggerRoutes() // repairs of the network do not need the registry
		pause := p.next(a.interval())
		away.LogFailure(ctx, err, pause)
		if !delay.Sleep(ctx, pause) {
			return nil
		}
	}
}

func (a *Agent) registerOnce(ctx context.Context) error {
	report, err := a.inventory(ctx)
	if err != nil {
		return err
	}
	is, _ := a.identity()
	diskLimits := a.diskLimits(ctx) // without mu, because it may take a moment
	a.mu.Lock()
	input := model.RegisterNodeInput{
		ID: a.o.ID, BirthToken: is.Birth, Hostname: a.o.hostname, Addr: a.state.addr,
		Port: a.state.port, Secure: a.o.Credentials.Secure(), Role: a.o.Role,
		CPUCount: a.o.CPUs, MemoryMB: a.o.MemoryMB, Labels: a.o.Labels,
		Incarnation: is.Incarnation, Version: a.o.Version, BootID: a.o.BootID,
		Images: report.Images, Volumes: report.Volumes, HostPaths: a.hostPaths(), DiskLimits: diskLimits,
		Epoch: report.Epoch, AppliedRevision: report.AppliedRevision, Instances: report.Instances,
		VolumeDirectories: report.VolumeDirectories,
	}
	a.mu.Unlock()
	input.Features = a.features()
	if is.UID != "" {
		input.UID = &is.UID
	}
	answer, err := a.o.Registry.RegisterNode(ctx, input)
	if err != nil {
		return err
	}
	if answer.Node == nil || answer.Server == nil {
		return model.Errorf(model.Internal, "the server registered the node without returning it: see its log")
	}
	a.remember(answer.Node.UID, answer.Server.ClusterUID, answer.Server.Epoch)
	a.mu.Lock()
	a.state.registered = input.Port == a.state.port // if the agent has moved meanwhile, it registers again
	a.state.otherCluster = false
	// A registration is no report: it lacks the results of volume tasks, and admits no replica.
	a.state.accepted, a.state.taken = nil, 0
	a.setIntervalLocked(answer.Server.HeartbeatInterval)
	a.mu.Unlock()
	a.o.Logger.Info("the node is registered", "node", a.o.ID, "uid", answer.Node.UID, "incarnation", is.Incarnation)
	a.named(answer.Remove)
	a.fetchDue.Raise()
	a.reportDue.Raise()
	a.sessions.NoteRegistration()
	a.traffic.NoteRegistration()
	return nil
}

// remember stores the IDs that the registry has given to this node. If the disk is full, the agent continues and writes
// them later.
func (a *Agent) remember(uid model.NodeUID, cluster, epoch string) {
	a.o.Credentials.registeredIn(cluster)
	is, _ := a.identity()
	if is.UID == uid && is.ClusterUID == cluster && is.Epoch == epoch {
		return
	}
	if err := a.state.file.update(func(is *identity) { is.UID, is.ClusterUID, is.Epoch = uid, cluster, epoch }); err != nil {
		a.o.Logger.Error("the node's identity was not stored; a restart loses it", "node", a.o.ID, "err", err)
	}
}

// beatWhileKnown sends heartbeats. It returns nil when the node has to register again, and an error when the agent must
// stop.
func (a *Agent) beatWhileKnown(ctx context.Context) error {
	p, away := a.newPauses(), a.newFailureLog("a heartbeat failed")
	for wait := a.jittered(a.interval()); a.registerDue.Sleep(ctx, wait); {
		if a.relocate(ctx) || !a.isRegistered() {
			return nil
		}
		err := a.beatOnce(ctx)
		switch {
		case err == nil:
			p.reset()
			away.LogRecovery()
			wait = a.jittered(a.interval())
			continue
		case ctx.Err() != nil:
			return nil
		case final(err):
			return err
		case a.refusedByOther(err):
			return nil
		case model.CodeOf(err) == model.UnknownNode:
			a.forgotten()
			return nil
		}
		a.traffic.TriggerRoutes()
		wait = p.next(a.interval())
		away.LogFailure(ctx, err, wait)
	}
	return nil
}

func (a *Agent) beatOnce(ctx context.Context) error {
	is, _ := a.identity()
	tryCtx, cancel := context.WithTimeout(ctx, a.interval())
	defer cancel()
	now := time.Now().UTC()
	a.mu.Lock()
	input := model.HeartbeatInput{UID: is.UID, Incarnation: is.Incarnation, SentAt: &now, Usage: a.state.usage, Conditions: a.conditionsLocked()}
	a.mu.Unlock()
	began := time.Now()
	beat, err := a.o.Registry.Heartbeat(tryCtx, input)
	a.contact.noteHeartbeat(began, err)
	if err != nil {
		return err
	}
	a.mu.Lock()
	a.setIntervalLocked(beat.NextBeatIn)
	if beat.ReportSequence != a.state.taken {
		a.state.accepted = nil // the registry has restarted, or has applied a late report
	}
	desired := a.state.desired
	a.mu.Unlock()
	a.traffic.SetPeersTag(beat.Peers)
	if desired == nil || desired.Epoch != beat.Epoch || desired.DesiredRevision != beat.DesiredRevision ||
		hasLeases(desired) {
		a.fetchDue.Raise()
	}
	a.passDue.Raise() // in case the driver has missed a change
	a.reportDue.Raise()
	a.traffic.TriggerRoutes()
	return nil
}

// dismissed returns the error for a connection that the registry has ended with FORBIDDEN. A heartbeat finds out
// whether the key has become invalid: its error contains the next step, for which the registry's farewell has no room.
func (a *Agent) dismissed(ctx context.Context, farewell error) error {
	err := a.beatOnce(ctx)
	joined := a.o.Credentials != nil
	switch {
	case joined && auth.IsOtherCluster(err):
		return err
	case model.CodeOf(err) == model.Unauthenticated:
		return model.Errorf(model.Forbidden, "%w", err)
	case joined && err != nil:
		return err
	case joined: // the key is valid: a server with another database refused it for a moment
		return model.Errorf(model.Unavailable, "%w", farewell)
	}
	return farewell
}

// farewellTime limits how long a stopping agent waits for its server.
const farewellTime = 2 * time.Second

// farewell tells the registry that the agent stops. If that fails, the registry notices that the heartbeats are
// missing.
func (a *Agent) farewell(ctx context.Context) {
	is, _ := a.identity()
	if !a.isRegistered() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, farewellTime)
	defer cancel()
	if _, err := a.o.Registry.Heartbeat(ctx, model.HeartbeatInput{UID: is.UID, Incarnation: is.Incarnation, Stopping: true}); err != nil {
		a.o.Logger.Debug("the server was not informed that the agent stops", "node", a.o.ID, "err", err)
	}
}

// forgotten records that the registry does not know this node, so that the node registers again.
func (a *Agent) forgotten() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.state.registered = false
	a.o.Logger.Info("the server does not know the node; registering again", "node", a.o.ID)
}

// unknown handles UNKNOWN_NODE from calls other than heartbeats.
func (a *Agent) unknown() {
	a.forgotten()
	a.registerDue.Raise()
}

func (a *Agent) isRegistered() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.registered
}

func (a *Agent) interval() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.interval
}

func (a *Agent) setIntervalLocked(d time.Duration) {
	if d > 0 {
		a.state.interval = d
	}
}

// jittered returns d minus up to a tenth, so that nodes which started together spread their heartbeats.
func (a *Agent) jittered(d time.Duration) time.Duration {
	return d - time.Duration(a.o.Random()*float64(d/10))
}

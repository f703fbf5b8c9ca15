package agent

import (
	"cmp"
	"context"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// keepRegistered registers the node and sends heartbeats. No other part of the agent can delay it.
func (a *Agent) keepRegistered(ctx context.Context) error {
	isFirst := true
	for ctx.Err() == nil {
		if err := a.register(ctx, isFirst); err != nil {
			return err
		}
		isFirst = false
		if err := a.sendHeartbeats(ctx); err != nil {
			return err
		}
	}
	return nil
}

// register registers the node, and retries until the registry accepts it. It returns an error if retries are useless,
// and nil when ctx ends.
func (a *Agent) register(ctx context.Context, isFirst bool) error {
	retry := loop.NewPauses(a.options.Random)
	failures := a.newFailureLog("the node is not registered yet")
	for {
		if a.atOtherCluster() && !delay.Sleep(ctx, a.jittered(otherClusterPause)) {
			return nil
		}
		a.relocate(ctx)
		err := a.registerOnce(ctx)
		switch {
		case err == nil || ctx.Err() != nil:
			return nil
		case isFatal(err), isFirst && a.isMisconfigured(err):
			return err
		case a.refusedByOther(err):
			a.traffic.TriggerRoutes()
			continue
		}
		a.traffic.TriggerRoutes() // repairs of the network do not need the registry
		pause := min(retry.Next(), a.interval())
		failures.LogFailure(ctx, err, pause)
		if !delay.Sleep(ctx, pause) {
			return nil
		}
	}
}

func (a *Agent) registerOnce(ctx context.Context) error {
	report, err := a.buildReport(ctx)
	if err != nil {
		return err
	}
	self, _ := a.identity()
	diskLimits := a.diskLimits(ctx) // without mu, because it may take a moment
	a.mu.Lock()
	input := model.RegisterNodeInput{
		ID:                a.options.ID,
		BirthToken:        self.Birth,
		Hostname:          a.options.hostname,
		Addr:              a.state.addr,
		Port:              a.state.port,
		Secure:            a.options.Credentials.Secure(),
		Role:              a.options.Role,
		CPUCount:          a.options.CPUs,
		MemoryMB:          a.options.MemoryMB,
		Labels:            a.options.Labels,
		Incarnation:       self.Incarnation,
		Version:           a.options.Version,
		BootID:            a.options.BootID,
		Images:            report.Images,
		Volumes:           report.Volumes,
		HostPaths:         a.hostPaths(),
		DiskLimits:        diskLimits,
		Epoch:             cmp.Or(report.Epoch, self.Epoch),
		AppliedRevision:   report.AppliedRevision,
		Instances:         report.Instances,
		VolumeDirectories: report.VolumeDirectories,
	}
	a.mu.Unlock()
	input.Features = a.features()
	if self.UID != "" {
		input.UID = &self.UID
	}
	answer, err := a.options.Registry.RegisterNode(ctx, input)
	if err != nil {
		return err
	}
	if answer.Node == nil || answer.Server == nil {
		return model.Errorf(model.Internal, "the server registered the node without returning it: see its log")
	}
	a.storeIdentity(answer.Node.UID, answer.Server.ClusterUID)
	a.mu.Lock()
	a.state.registered = input.Port == a.state.port // if the agent has moved meanwhile, it registers again
	a.state.otherCluster = false
	// A registration is no report: it lacks the results of volume tasks, and admits no replica.
	a.state.accepted, a.state.acceptedSequence = nil, 0
	a.setIntervalLocked(answer.Server.HeartbeatInterval)
	a.mu.Unlock()
	a.options.Logger.Info("the node is registered",
		"node", a.options.ID, "uid", answer.Node.UID, "incarnation", self.Incarnation)
	a.markForRemoval(answer.Remove)
	a.fetchDue.Raise()
	a.reportDue.Raise()
	a.sessions.NoteRegistration()
	a.traffic.NoteRegistration()
	return nil
}

// storeIdentity stores the IDs that the registry has given to this node. If the disk is full, the agent continues and
// writes them later.
func (a *Agent) storeIdentity(uid model.NodeUID, cluster string) {
	a.options.Credentials.SetCluster(cluster)
	self, _ := a.identity()
	if self.UID == uid && self.ClusterUID == cluster {
		return
	}
	err := a.state.file.Update(func(stored *identity.Identity) {
		stored.UID = uid
		stored.ClusterUID = cluster
	})
	if err != nil {
		a.options.Logger.Error("the node's identity was not stored; a restart loses it",
			"node", a.options.ID, "err", err)
	}
}

// markUnregistered records that the registry does not know this node, so that the node registers again.
func (a *Agent) markUnregistered() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.state.registered = false
	a.options.Logger.Info("the server does not know the node; registering again", "node", a.options.ID)
}

// triggerRegistration makes the node register again at once, after a call has returned UNKNOWN_NODE.
func (a *Agent) triggerRegistration() {
	a.markUnregistered()
	a.registerDue.Raise()
}

func (a *Agent) isRegistered() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.registered
}

// renewCertificate keeps the certificate of a node that has joined valid, until ctx ends.
func (a *Agent) renewCertificate(ctx context.Context) error {
	if registry, ok := a.options.Registry.(credentials.Renewer); ok && a.options.Credentials != nil {
		a.options.Credentials.KeepRenewed(ctx, registry, a.options.Random, a.log)
	}
	return nil
}

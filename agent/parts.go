package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/internal/apporder"
	"github.com/muster-cloud/muster/agent/internal/conditions"
	"github.com/muster-cloud/muster/agent/internal/diskfull"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/agent/internal/part/sessions"
	"github.com/muster-cloud/muster/agent/internal/part/traffic"
	"github.com/muster-cloud/muster/agent/internal/part/volumes"
	"github.com/muster-cloud/muster/agent/internal/servicerecords"
	"github.com/muster-cloud/muster/agent/internal/usage"
	"github.com/muster-cloud/muster/model"
)

// partNode is the Node of the packages in internal/part, which document its methods. On Agent they would be public.
type partNode struct{ a *Agent }

// newParts creates the parts of the agent, in the order of their dependencies.
func (a *Agent) newParts() {
	options := a.options
	a.port = a.newPort()
	a.conditions = conditions.NewSet(a.registerDue.Raise) // a registered node then sends its heartbeat at once
	a.records = servicerecords.NewStore(options.StateDir, a.log)
	a.disk = diskfull.NewGuard(diskfull.Options{
		Driver:   options.Driver,
		StateDir: options.StateDir,
		Interval: a.interval,
	})
	a.usage = usage.NewMonitor(usage.Options{
		Driver:   options.Driver,
		StateDir: options.StateDir,
		Interval: a.interval,
		Logger:   a.log,
	})
	a.traffic = a.newTraffic()
	a.services = deploy.New(a.deployOptions())
	a.volumes = a.newVolumes()
	a.sessions = a.newSessions()
	host, _ := options.Driver.(apporder.Host)
	a.order = apporder.NewTracker(apporder.Options{
		Host:    host,
		Grace:   cmp.Or(options.Deploy.StopGrace, options.Grace),
		Reports: a.services.Reports,
		Logger:  options.Logger,
	})
	if host != nil {
		a.traffic.AddConsumer(a.order)
	}
}

func (a *Agent) newVolumes() *volumes.Part {
	return volumes.New(partNode{a}, volumes.Options{
		ID:       a.options.ID,
		StateDir: a.options.StateDir,
		Driver:   a.options.Driver,
		Registry: a.options.Registry,
		Services: a.services,
		Images:   a.options.Images,
		Logger:   a.options.Logger,
	})
}

func (a *Agent) newTraffic() *traffic.Part {
	return traffic.New(partNode{a}, traffic.Options{
		ID:       a.options.ID,
		StateDir: a.options.StateDir,
		Driver:   a.options.Driver,
		Registry: a.options.Registry,
		Router:   a.options.Router,
		Ingress:  (*traffic.IngressOptions)(a.options.Ingress),
		Random:   a.options.Random,
		Logger:   a.options.Logger,
	})
}

func (a *Agent) newSessions() *sessions.Part {
	requests, _ := a.options.Registry.(Requests)
	streams, _ := a.options.Registry.(Sessions)
	return sessions.New(partNode{a}, sessions.Options{
		ID:       a.options.ID,
		StateDir: a.options.StateDir,
		Driver:   a.options.Driver,
		Requests: requests,
		Streams:  streams,
		Services: a.services,
		Volumes:  a.volumes,
		Traffic:  a.traffic,
		Logger:   a.options.Logger,
	})
}

// awaitPartFailure returns the first final error of a part, or nil when ctx ends. As the result of the part's Run, that
// error would stop the agent only after the part's other loops had ended.
func (a *Agent) awaitPartFailure(ctx context.Context) error {
	select {
	case err := <-a.partFailure:
		return err
	case <-ctx.Done():
		return nil
	}
}

func (n partNode) RunWhenDue(ctx context.Context, due loop.Signal, failure string, ask func(context.Context) error) {
	if err := n.a.runWhenDue(ctx, due, failure, ask); err != nil {
		select {
		case n.a.partFailure <- err:
		case <-ctx.Done():
		}
	}
}

func (n partNode) IsRegistered() bool              { return n.a.isRegistered() }
func (n partNode) JitteredInterval() time.Duration { return n.a.jittered(n.a.interval()) }
func (n partNode) Interval() time.Duration         { return n.a.interval() }
func (n partNode) Wants(machine string) bool       { return n.a.wants(machine) }
func (n partNode) TriggerFetch()                   { n.a.fetchDue.Raise() }
func (n partNode) TriggerReport()                  { n.a.reportDue.Raise() }
func (n partNode) TriggerOfflinePlan()             { n.a.storeDue.Raise() }

func (n partNode) Assignments() (*model.Assignments, time.Time) {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	return n.a.state.desired, n.a.state.fetched
}

func (n partNode) AcceptedReport() *model.ReportInstancesInput {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	return n.a.state.accepted
}

func (n partNode) Launches() (all []*model.Assignment) {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	for _, s := range n.a.state.busy {
		if s.Wanted != nil {
			all = append(all, s.Wanted)
		}
	}
	return all
}

func (n partNode) Identity() (model.NodeUID, int64) {
	self, _ := n.a.identity()
	return self.UID, self.Incarnation
}

func (n partNode) Address() string {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	return n.a.state.addr
}

func (n partNode) OfflinePeers() *model.Peers {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	if n.a.state.offline == nil {
		return nil
	}
	return n.a.state.offline.Peers
}

func (n partNode) ServerRoots() (der []byte) {
	if c := n.a.options.Credentials; c.Secure() {
		for _, root := range c.Trust().Roots {
			der = append(der, root.Raw...)
		}
	}
	return der
}

func (n partNode) SetConditions(subject string, found []model.NodeConditionInput) {
	n.a.conditions.Replace(subject, found)
}

func (n partNode) ExplainRefusal(ctx context.Context, refusal error) error {
	return n.a.explainRefusal(ctx, refusal)
}

package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// changeSomeService sends a random request about a service.
func (o *operator) changeSomeService(ctx context.Context) {
	switch o.random.below(27) {
	case 22, 25, 26:
		o.maintainSeveral(ctx)
	case 24:
		o.endMaintenance(ctx)
	case 18, 19, 20, 21:
		o.labelService(ctx)
	case 23:
		o.removeSeveral(ctx)
	case 12, 13, 14:
		o.registerExternal(ctx)
	case 15:
		o.moveExternal(ctx)
	case 16, 17:
		o.setMaintenance(ctx)
	case 0, 1, 2, 3:
		o.deploy(ctx)
	case 4:
		if len(o.deployed) > 0 {
			o.sendService(ctx, pick(o.random, o.deployed)) // again: it gives the same service
		}
	case 5, 6:
		o.service(ctx, "start service", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
			return l.Services.StartService(ctx, id)
		})
	case 7:
		o.service(ctx, "stop service", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
			return l.Services.StopService(ctx, id)
		})
	case 8, 9:
		o.service(ctx, "restart service", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
			return l.Services.RestartService(ctx, id)
		})
	default:
		o.service(ctx, "remove service", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
			return l.RemoveService(ctx, id)
		})
	}
}

func (o *operator) deploy(ctx context.Context) {
	o.requests++
	in := model.DeployServiceInput{
		Name: fmt.Sprintf("s%s-%d", strings.TrimPrefix(o.name, "operator"), o.requests), RequestID: fmt.Sprintf("%s/%d", o.name, o.requests),
		Command: pick(o.random, [][]string{{"idle"}, {"idle"}, {"idle"}, {"stubborn"}, {"exit", "0", "done"}, {"exit", "3", "oh"}, {"no such program"}}),
		Port:    80, StableFor: o.random.span(0, 40*time.Second),
	}
	switch o.random.below(4) {
	case 0, 1:
		in.Type, in.Queue = new(pick(o.random, []model.InstanceType{model.Nano, model.Micro})), o.random.chance(0.3)
	default:
		in.InstanceID = new(o.anInstance())
	}
	if o.random.chance(0.3) {
		in.Publish = &model.Published{Protocol: model.TCP, Port: pick(o.random, []int{0, 0, 8080})}
	}
	if o.random.chance(0.5) {
		in.Checks = []model.Check{{Name: "up", Kind: model.ExecCheck, Command: []string{"exit", pick(o.random, []string{"0", "0", "1", "2"}), ""}}}
	}
	if o.random.chance(0.4) {
		in.Restart = &model.RestartPolicy{When: pick(o.random, []model.RestartWhen{model.RestartAlways, model.RestartNever}), Attempts: 3}
	}
	if o.random.chance(0.7) {
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "sim", Protocol: "http", Annotations: model.Map{"on": "{{ .Node.ID }}"}}}
		if o.random.chance(0.3) { // one of several that share an entry
			in.RegisterWhenStable[0].Service, in.RegisterWhenStable[0].Address = "shared", "192.0.2.200"
		}
	}
	o.sendService(ctx, in)
}

func (o *operator) sendService(ctx context.Context, in model.DeployServiceInput) {
	out, ok := retry(ctx, o, "deploy", []model.Code{model.NoCapacity, model.Limit, model.NotFound, model.Invalid, model.Conflict, model.AlreadyExists},
		func(ctx context.Context, l *serverRun) (*model.Service, int64, error) {
			return l.Services.DeployService(ctx, in)
		})
	if !ok {
		return
	}
	s := out.object
	o.c.note("%s: %s is %s in %s, %s", o.name, in.RequestID, s.ID, s.InstanceID, s.Status)
	if before, there := o.services[in.RequestID]; there && before != s.ID {
		o.c.fault("%s gave %s and then %s", in.RequestID, before, s.ID)
	} else if !there {
		o.deployed = append(o.deployed, in)
	}
	o.services[in.RequestID] = s.ID
	o.c.changeLog.recordAnswer("deploy", string(s.ID), s.Revision, s)
}

// aService is one that there is, or a made-up one.
func (o *operator) aService() model.ServiceID {
	ids := []model.ServiceID{"svc-999999"}
	if l := o.c.serverRun.Load(); l != nil {
		for s := range l.View().Services() {
			if !s.Gone() {
				ids = append(ids, s.ID, s.ID, s.ID)
			}
		}
	}
	return pick(o.random, ids)
}

func (o *operator) service(ctx context.Context, what string, do func(context.Context, *serverRun, model.ServiceID) (*model.Service, int64, error)) {
	id := o.aService()
	out, ok := retry(ctx, o, what, []model.Code{model.NotFound, model.Conflict, model.NoCapacity, model.AlreadyExists},
		func(ctx context.Context, l *serverRun) (*model.Service, int64, error) { return do(ctx, l, id) })
	if ok {
		o.c.note("%s: %s %s: %s, generation %d", o.name, what, id, out.object.Status, out.object.Generation)
		o.c.changeLog.recordAnswer(what, string(id), out.object.Revision, out.object)
	}
}

// StartProcess checks that a service runs once at a time, wherever.
func (m *machines) StartProcess(ctx context.Context, spec driver.ProcessSpec) (driver.ProcessStatus, error) {
	switch {
	case m.p.dead.Load():
		return driver.ProcessStatus{}, errDead
	case m.n.driverFails.Load() && m.n.driver.chance(0.2):
		return driver.ProcessStatus{}, errors.New("resource temporarily unavailable")
	}
	status, err := m.Fake.StartProcess(ctx, spec)
	if err != nil {
		return status, err
	}
	m.n.c.note("%s: started %s", m.n.name, spec.ProcessRef)
	var live []string
	for _, other := range m.n.c.nodes {
		for _, p := range other.processes() {
			if p.Spec.Name == spec.Name && p.State == driver.Running {
				live = append(live, other.name+"/"+p.Spec.String())
			}
		}
	}
	if len(live) > 1 {
		m.n.c.fault("%s runs more than once: %v", spec.Name, live)
	}
	return status, nil
}

func (m *machines) StopProcess(ctx context.Context, ref driver.ProcessRef, stop driver.Stop) (driver.ProcessStatus, error) {
	switch {
	case m.p.dead.Load():
		return driver.ProcessStatus{}, errDead
	case m.n.driverFails.Load() && m.n.driver.chance(0.2):
		return driver.ProcessStatus{}, errors.New("device or resource busy")
	}
	return m.Fake.StopProcess(ctx, ref, stop)
}

func (m *machines) RemoveProcess(ctx context.Context, ref driver.ProcessRef) error {
	if m.p.dead.Load() {
		return errDead
	}
	m.n.c.note("%s: removes %s", m.n.name, ref)
	m.n.c.changeLog.removingService(m.n, model.ServiceID(ref.Name))
	if m.n.driverFails.Load() && m.n.driver.chance(0.2) {
		return errors.New("device or resource busy")
	}
	return m.Fake.RemoveProcess(ctx, ref)
}

// ports are what a node publishes. They outlive its agents.
type ports struct {
	mu  sync.Mutex
	now map[model.ServiceID]deploy.Port
}

// Publish implements deploy.Ports.
func (p *ports) Publish(_ context.Context, wanted []deploy.Port) (map[model.ServiceID]error, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = map[model.ServiceID]deploy.Port{}
	for _, port := range wanted {
		p.now[port.Owner] = port
	}
	return nil, nil
}

func (p *ports) of(id model.ServiceID) (deploy.Port, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	port, ok := p.now[id]
	return port, ok
}

// fakeFeed is the discovery feed of one run of the server.
type fakeFeed struct {
	mu   sync.Mutex
	kept map[string]bool // the keys of entries
}

// Keep implements base.Feed.
func (s *fakeFeed) Keep(entries []base.FeedEntry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = map[string]bool{}
	for _, e := range entries {
		s.kept[model.OwnEntryKey(e.Registration)] = true
	}
}

// Update implements discovery.FeedUpdater.
func (s *fakeFeed) Update(changed []base.FeedEntry, removed []*model.Registration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range removed {
		delete(s.kept, model.OwnEntryKey(e))
	}
	for _, e := range changed {
		s.kept[model.OwnEntryKey(e.Registration)] = true
	}
}

// Verify implements base.Feed.
func (s *fakeFeed) Verify(context.Context, bool) ([]model.FeedFinding, error) { return nil, nil }

// CheckTTL implements base.Feed.
func (s *fakeFeed) CheckTTL(string, *time.Duration) error { return nil }

// Flaw implements base.Feed.
func (s *fakeFeed) Flaw() (reason string, since time.Time) { return "", since }

func (s *fakeFeed) keeps(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.kept[key]
}

func (s *fakeFeed) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.kept)
}

package agent_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/model"
)

// cloud is a registry of one node in memory, which also judges what the agent
// tells it.
type cloud struct {
	mu         sync.Mutex
	epoch      string
	revision   int64
	last       int64 // instance number
	node       client.Node
	birth      string // the token that it registers with
	known      bool
	sequence   int64
	instances  map[model.InstanceID]*desiredInstance
	interval   time.Duration
	fail       func(call string) error // nil, or what a call fails with
	calls      map[string][]time.Time
	registered []model.RegisterNodeInput
	reports    []model.ReportInstancesInput // those that were taken
	named      map[string]bool              // machines that were named as terminated
	lost       bool                         // reports are taken and the answers get lost
	hidden     bool                         // it neither wants nor names anything
	hid        int64                        // the revision at which that last changed
	doomed     []string                     // volumes that are to be removed
	faults     []string
	confirming func(model.ReportInstancesInput) // judges each report; nil: nobody does

	peers   model.Peers
	beat    model.HeartbeatInput // the last one
	asks    chan model.AgentRequest
	answers chan model.AgentAnswerInput
}

// desiredInstance is an instance as the registry has it.
type desiredInstance struct {
	model.Assignment
	since  int64 // the revision that last changed what is desired
	status model.InstanceStatus
	seen   model.InstanceReportInput
	drains time.Time // until when
}

func newCloud() *cloud {
	return &cloud{
		epoch: "e1", revision: 1, interval: 10 * time.Second,
		instances: map[model.InstanceID]*desiredInstance{}, calls: map[string][]time.Time{}, named: map[string]bool{},
		asks: make(chan model.AgentRequest), answers: make(chan model.AgentAnswerInput, 10),
	}
}

// OpenRepositories keeps the agent from looking for restic, so that the tests don't depend on this machine's PATH.
func (*cloud) OpenRepositories(string, string) (snapshot.Session, error) {
	return nil, errors.ErrUnsupported
}

func (c *cloud) called(name string) error {
	c.calls[name] = append(c.calls[name], time.Now())
	if c.fail != nil {
		return c.fail(name)
	}
	return nil
}

func (c *cloud) knows(uid model.NodeUID, incarnation int64) error {
	switch {
	case !c.known || uid != c.node.UID || incarnation > c.node.Incarnation:
		return model.Errorf(model.UnknownNode, "register again")
	case incarnation < c.node.Incarnation:
		return model.Errorf(model.Superseded, "stop")
	}
	return nil
}

func (c *cloud) RegisterNode(_ context.Context, in model.RegisterNodeInput) (*client.Registration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.called("RegisterNode"); err != nil {
		return nil, err
	}
	if c.node.UID == "" {
		c.node.UID = "n-1"
	} else if in.UID == nil || *in.UID != c.node.UID {
		c.fault("it registered with the uid %v", in.UID)
	}
	if in.BirthToken == "" || c.birth != "" && in.BirthToken != c.birth {
		c.fault("its birth token is %q, and was %q", in.BirthToken, c.birth)
	}
	c.birth = in.BirthToken
	if in.Incarnation < c.node.Incarnation {
		return nil, model.Errorf(model.Superseded, "stop")
	}
	c.node.ID, c.node.Incarnation, c.known, c.sequence = in.ID, in.Incarnation, true, 0
	c.registered = append(c.registered, in)
	node := c.node
	return &client.Registration{
		Node:   &node,
		Server: &client.ServerInfo{ClusterUID: "cluster", Epoch: c.epoch, HeartbeatInterval: c.interval},
		Remove: c.take(in.Instances, in.Epoch, in.AppliedRevision),
	}, nil
}

func (c *cloud) Heartbeat(_ context.Context, in model.HeartbeatInput) (*model.Beat, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.called("Heartbeat"); err != nil {
		return nil, err
	}
	if err := c.knows(in.UID, in.Incarnation); err != nil {
		return nil, err
	}
	c.beat = in
	return &model.Beat{NextBeatIn: c.interval, Epoch: c.epoch, DesiredRevision: c.desired(), ReportSequence: c.sequence, Peers: c.peers.Tag}, nil
}

func (c *cloud) Assignments(_ context.Context, uid model.NodeUID, incarnation int64) (*model.Assignments, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.called("Assignments"); err != nil {
		return nil, err
	}
	if err := c.knows(uid, incarnation); err != nil {
		return nil, err
	}
	a := &model.Assignments{Epoch: c.epoch, DesiredRevision: c.desired(), Subnet: "10.213.7.0/24", RemoveVolumes: c.doomed}
	for _, id := range slices.Sorted(maps.Keys(c.instances)) {
		w := c.instances[id]
		if w.status == model.Terminated || c.hidden {
			continue
		}
		one := w.Assignment
		one.Drain = max(time.Until(w.drains), 0)
		one.Ended = w.Desired == model.WantRunning && (w.status == model.Stopped || w.status == model.Failed)
		a.Instances = append(a.Instances, &one)
	}
	return a, nil
}

func (c *cloud) Peers(_ context.Context, uid model.NodeUID, incarnation int64) (*model.Peers, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.called("Peers"); err != nil {
		return nil, err
	}
	if err := c.knows(uid, incarnation); err != nil {
		return nil, err
	}
	peers := c.peers
	return &peers, nil
}

func (c *cloud) ReportInstances(_ context.Context, in model.ReportInstancesInput) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.called("ReportInstances"); err != nil {
		return nil, err
	}
	if err := c.knows(in.UID, in.Incarnation); err != nil {
		return nil, err
	}
	if in.Sequence <= c.sequence {
		c.fault("the sequence went from %d to %d", c.sequence, in.Sequence)
	}
	c.sequence = in.Sequence
	c.reports = append(c.reports, in)
	if c.confirming != nil {
		c.confirming(in)
	}
	remove := c.take(in.Instances, in.Epoch, in.AppliedRevision)
	if c.lost {
		return nil, model.Errorf(model.Unavailable, "the answer got lost")
	}
	return remove, nil
}

// take applies an inventory as the registry does.
func (c *cloud) take(reports []model.InstanceReportInput, epoch string, applied int64) (remove []string) {
	there := map[model.InstanceID]bool{}
	machines := map[string]bool{}
	for _, r := range reports {
		if machines[r.Machine] {
			c.fault("%s is in one report twice", r.Machine)
		}
		machines[r.Machine] = true
		w := c.instances[r.ID]
		switch {
		case r.Epoch != c.epoch || c.hidden:
			continue
		case w == nil || w.status == model.Terminated:
			remove = append(remove, r.Machine)
			c.named[r.Machine] = true
			continue
		}
		there[r.ID] = true
		if ended(r) && slices.ContainsFunc(reports, func(o model.InstanceReportInput) bool { return o.ID == r.ID && !ended(o) }) {
			c.fault("%s is reported %s while another generation lives", r.Machine, r.Status)
		}
		if r.Generation == w.Generation && w.status != model.Terminating {
			c.observe(w, r)
		}
	}
	for id, w := range c.instances {
		if c.hidden || there[id] || epoch != c.epoch || applied < w.since {
			continue
		}
		switch w.status {
		case model.Terminating:
			w.status = model.Terminated
		case model.Provisioning, model.Running, model.Stopping:
			c.fault("%s is %s and a report that has applied it leaves it out", id, w.status)
		}
	}
	return remove
}

func (c *cloud) observe(w *desiredInstance, r model.InstanceReportInput) {
	w.seen = r
	switch {
	case w.status == model.Stopping && ended(r), w.status == model.Stopped && ended(r):
		w.status = model.Stopped
	case w.status == model.Stopping:
	case w.status == model.Running && r.Status == model.Provisioning:
	default:
		if !w.status.MayBecome(r.Status) {
			c.fault("%s is reported %s while it is %s", r.Machine, r.Status, w.status)
			return
		}
		w.status = r.Status
	}
}

func ended(r model.InstanceReportInput) bool {
	return r.Status == model.Stopped || r.Status == model.Failed
}

func (c *cloud) fault(format string, args ...any) {
	c.faults = append(c.faults, fmt.Sprintf(format, args...))
}

func (c *cloud) desired() int64 {
	newest := c.hid
	for _, w := range c.instances {
		newest = max(newest, w.since)
	}
	return newest
}

// hide makes the registry neither want nor name anything, or takes that back.
func (c *cloud) hide(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revision++
	c.hidden, c.hid = on, c.revision
	for _, w := range c.instances {
		w.since = c.revision // what was not told before is told as of now
	}
}

// What people ask for. Each returns whether it could be.

func (c *cloud) launch(command ...string) model.InstanceID {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last++
	id := model.InstanceIDOf(c.last)
	w := &desiredInstance{status: model.Provisioning, Assignment: model.Assignment{
		ID: id, Name: "name-" + string(id), BaseImage: "minimal", Command: command, Env: model.Map{"PASSWORD": secret},
		CPULimit: 25, MemLimitMB: 128, Addr: fmt.Sprintf("10.213.7.%d", c.last%250+2),
	}}
	c.instances[id] = w
	c.want(w, model.WantRunning, true)
	return id
}

func (c *cloud) want(w *desiredInstance, desired model.DesiredStatus, raise bool) {
	c.revision++
	w.Desired, w.since = desired, c.revision
	if raise {
		w.Generation++
		w.Machine = fmt.Sprintf("k3f9-%s-%d", w.ID, w.Generation)
	}
}

func (c *cloud) change(id model.InstanceID, desired model.DesiredStatus, to model.InstanceStatus, from ...model.InstanceStatus) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.instances[id]
	if w == nil || !slices.Contains(from, w.status) {
		return false
	}
	w.status = to
	c.want(w, desired, to == model.Provisioning)
	return true
}

// drain has what runs of an instance go on for a while from now on, whatever ends it.
func (c *cloud) drain(id model.InstanceID, d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.instances[id]; w != nil && w.status == model.Running {
		w.drains = time.Now().Add(d)
	}
}

func (c *cloud) stop(id model.InstanceID) bool {
	return c.change(id, model.WantStopped, model.Stopping, model.Provisioning, model.Running)
}

func (c *cloud) start(id model.InstanceID) bool {
	return c.change(id, model.WantRunning, model.Provisioning, model.Stopped, model.Failed)
}

func (c *cloud) restart(id model.InstanceID) bool {
	return c.change(id, model.WantRunning, model.Provisioning, model.Running, model.Provisioning)
}

func (c *cloud) terminate(id model.InstanceID) bool {
	return c.change(id, model.WantTerminated, model.Terminating,
		model.Provisioning, model.Running, model.Stopping, model.Stopped, model.Failed)
}

// What tests ask.

func (c *cloud) status(id model.InstanceID) model.InstanceStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.instances[id].status
}

func (c *cloud) seen(id model.InstanceID) model.InstanceReportInput {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.instances[id].seen
}

func (c *cloud) times(call string) []time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.calls[call])
}

// count returns how many calls there were.
func (c *cloud) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for _, calls := range c.calls {
		n += len(calls)
	}
	return n
}

func (c *cloud) with(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// report returns the newest report that was taken, and how many were.
func (c *cloud) report() (newest model.ReportInstancesInput, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n = len(c.reports); n > 0 {
		newest = c.reports[n-1]
	}
	return newest, n
}

func (c *cloud) registrations() []model.RegisterNodeInput {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.registered)
}

func (c *cloud) now() (revision, incarnation int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.revision, c.node.Incarnation
}

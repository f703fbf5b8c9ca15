package registry_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// publishers drives a registry with random changes of everything that decides about entries.
type publishers struct {
	*fixture.Server
	t        *testing.T
	rand     *rand.Rand
	setup    fixture.Setup
	nodes    []*model.Node
	silent   []bool
	sequence int64
	fails    atomic.Pointer[store.Point] // where the next commit fails; nil: it does not
	unknown  atomic.Bool                 // the outcome of that commit, so that the state is loaded again
}

// TestPublishPolicy_FollowsChanges: evaluating only the affected services gives the same entries as evaluating all, at
// any time, and the feed gets the same entries by differences.
func TestPublishPolicy_FollowsChanges(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for seed := range load.Size[uint64](2, 6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &publishers{t: t, rand: rand.New(rand.NewPCG(seed, 0)), silent: make([]bool, 5)}
				p.setup = fixture.Setup{Dir: t.TempDir(), Feed: &fixture.Feed{}, Fault: p.fault}
				p.Server = fixture.Open(t, p.setup)
				for k := range p.silent {
					p.nodes = append(p.nodes, p.Join(t, fmt.Sprint("n", k), 8, 8192).Clone())
				}
				published := 0
				for range 250 {
					p.step()
					p.compare() // before the policy has followed the changes
					p.pass(time.Duration(p.rand.IntN(1500)) * time.Millisecond)
					p.compare()
					if p.rand.IntN(5) == 0 {
						published += p.compareFeed()
					}
				}
				if published == 0 {
					t.Error("there were never any entries")
				}
				p.Stop()
			})
		})
	}
}

func (p *publishers) fault(at store.Point) error {
	if next := p.fails.Load(); next != nil && *next == at {
		p.fails.Store(nil)
		p.unknown.Store(at != store.BeforeWrite)
		return model.Errorf(model.Unavailable, "no answer")
	}
	if at == store.Verify && p.unknown.Swap(false) {
		return errors.New("no answer")
	}
	return nil
}

var equalEntries = cmp.Options{cmpopts.IgnoreFields(model.Entry{}, "RegisteredAt", "Revision"), cmpopts.EquateEmpty()}

// compare compares what the policy would write now with what it would write after evaluating all services.
func (p *publishers) compare() {
	p.t.Helper()
	synctest.Wait()
	affected, all := p.Registry.OutdatedEntries(fixture.Ctx)
	if diff := cmp.Diff(all, affected, equalEntries); diff != "" {
		p.t.Fatalf("what is to be written differs (-all services +affected services):\n%s", diff)
	}
	if missed := p.Registry.UncheckedNodes(fixture.Ctx); len(missed) > 0 {
		p.t.Fatalf("the next sweep misses changed conditions of %v", missed)
	}
}

// compareFeed compares the entries of the feed with those of the state, and returns their number.
func (p *publishers) compareFeed() int {
	p.t.Helper()
	p.pass(3 * time.Second) // the policy has run
	wanted, kept := map[string]model.Registration{}, map[string]model.Registration{}
	for e := range p.View().Entries() {
		if e.Own {
			wanted[e.Key] = e.Registration
		}
	}
	for _, e := range p.setup.Feed.Entries() {
		kept[model.OwnEntryKey(e.Registration)] = *e.Registration
	}
	if diff := cmp.Diff(wanted, kept, equalEntries); diff != "" {
		p.t.Fatalf("the feed has other entries (-state +feed):\n%s", diff)
	}
	return len(wanted)
}

// pass lets time pass while the nodes that are not silent send heartbeats.
func (p *publishers) pass(d time.Duration) {
	for ; d > 0; d -= 5 * time.Second {
		for k, n := range p.nodes {
			if !p.silent[k] {
				in := model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation, Conditions: &[]model.NodeConditionInput{}}
				if s := p.service(); s != nil && p.rand.IntN(10) == 0 {
					closed := model.NodeConditionInput{Code: model.PortUnreachable, Object: string(s.ID)}
					*in.Conditions = append(*in.Conditions, closed)
				}
				_, err := p.Heartbeats.Heartbeat(fixture.Ctx, in)
				p.expect(err, model.UnknownNode, model.Superseded) // superseded: the answer to RegisterNode was lost
			}
		}
		time.Sleep(min(d, 5*time.Second))
	}
	synctest.Wait()
}

func (p *publishers) expect(err error, codes ...model.Code) {
	p.t.Helper()
	for _, code := range append(codes, "", model.Unavailable) {
		if model.CodeOf(err) == code {
			return
		}
	}
	p.t.Fatalf("unexpected: %v", err)
}

func (p *publishers) step() {
	k := p.rand.IntN(len(p.nodes))
	switch roll := p.rand.IntN(100); {
	case roll < 50:
		p.report(p.nodes[k])
	case roll < 60:
		id := string(p.nodes[k].ID)
		_, _, err := p.Fleet.LaunchInstance(fixture.Ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: &id})
		p.expect(err, model.NoCapacity, model.NotFound, model.Conflict)
	case roll < 75:
		p.deploy()
	case roll < 83:
		p.change()
	case roll < 88:
		p.byHand()
	case roll < 92:
		p.silent[k] = !p.silent[k]
		p.pass(time.Duration(p.rand.IntN(60)) * time.Second)
	case roll < 94:
		for k := range p.silent { // the brake, when most are silent
			p.silent[k] = p.rand.IntN(5) > 0
		}
		p.pass(time.Minute)
		clear(p.silent)
	case roll < 97:
		p.returns(k)
	case roll < 99:
		p.fails.Store(&[]store.Point{store.BeforeWrite, store.DuringCommit, store.AfterCommit}[p.rand.IntN(3)])
	default:
		p.fails.Store(nil)
		p.Stop()
		p.Server = fixture.Open(p.t, p.setup)
	}
}

// returns registers a node with another address.
func (p *publishers) returns(k int) {
	n := p.nodes[k]
	in := fixture.NodeInput(string(n.ID), n.CPUCount, n.MemoryMB)
	in.UID, in.Incarnation, in.Addr = &n.UID, n.Incarnation+1, fmt.Sprintf("127.0.0.%d", 1+p.rand.IntN(9))
	out, err := p.NodeSync.RegisterNode(fixture.Ctx, in)
	p.expect(err, model.Forbidden, model.AlreadyExists)
	n.Incarnation++ // also when the answer was lost
	if err == nil {
		p.nodes[k], p.silent[k] = out.Node.Clone(), false
	}
}

func (p *publishers) deploy() {
	i := p.instance()
	if i == nil {
		return
	}
	p.sequence++
	in := fixture.Web(i.ID)
	in.Name, in.Port = fmt.Sprint("s", p.sequence), int(1000+p.sequence)
	in.StableFor = time.Duration(p.rand.IntN(3)*p.rand.IntN(5)) * time.Second
	in.RequireReachable = p.rand.IntN(3) == 0
	own := model.RegistrationSpec{Cluster: "prod", Protocol: "http", Annotations: model.Map{"node": "{{ .Node.Addr }}"}}
	if p.rand.IntN(3) == 0 {
		own.Address = "{{ .Node.Addr }}"
	}
	shared := model.RegistrationSpec{
		Cluster: "prod", Protocol: "http", Service: "shared", Address: "192.0.2.9",
		Port: new(1 + p.rand.IntN(2)), Priority: new(1 + p.rand.IntN(3)),
	}
	in.RegisterWhenStable = [][]model.RegistrationSpec{{own}, {shared}, {own, shared}, nil}[p.rand.IntN(4)]
	_, _, err := p.Services.DeployService(fixture.Ctx, in)
	p.expect(err, model.Conflict, model.Limit, model.NotFound)
}

// byHand registers or deregisters an entry that services may own too.
func (p *publishers) byHand() {
	port := 1 + p.rand.IntN(2)
	if p.rand.IntN(2) == 0 {
		_, _, err := p.Discovery.Register(fixture.Ctx, model.RegisterInput{
			Cluster: "prod", Protocol: "http", Service: "shared", Address: "192.0.2.9", Port: &port,
		})
		p.expect(err)
		return
	}
	_, _, err := p.Discovery.Deregister(fixture.Ctx, model.DeregisterInput{
		Cluster: "prod", Protocol: "http", Service: "shared", Address: "192.0.2.9", Port: &port,
	})
	p.expect(err, model.NotFound, model.Conflict)
}

// change stops, starts or removes a service or an instance.
func (p *publishers) change() {
	s, i := p.service(), p.instance()
	if s == nil || i == nil {
		return
	}
	_, _, err := []func(model.ServiceID) (*model.Service, int64, error){
		func(id model.ServiceID) (*model.Service, int64, error) {
			return p.Services.StopService(fixture.Ctx, id)
		},
		func(id model.ServiceID) (*model.Service, int64, error) {
			return p.Services.StartService(fixture.Ctx, id)
		},
		func(id model.ServiceID) (*model.Service, int64, error) {
			return p.Services.RestartService(fixture.Ctx, id)
		},
		func(id model.ServiceID) (*model.Service, int64, error) { return p.RemoveService(fixture.Ctx, id) },
		func(model.ServiceID) (*model.Service, int64, error) {
			_, _, err := p.Fleet.StopInstance(fixture.Ctx, i.ID)
			return nil, 0, err
		},
		func(model.ServiceID) (*model.Service, int64, error) {
			_, _, err := p.Fleet.StartInstance(fixture.Ctx, i.ID)
			return nil, 0, err
		},
		func(model.ServiceID) (*model.Service, int64, error) {
			_, _, err := p.Fleet.TerminateInstance(fixture.Ctx, i.ID)
			return nil, 0, err
		},
	}[p.rand.IntN(7)](s.ID)
	p.expect(err, model.NotFound, model.Conflict, model.NoCapacity)
}

func (p *publishers) instance() (found *model.Instance) {
	seen := 0
	for i := range p.View().Instances() {
		if seen++; i.Status == model.Running && p.rand.IntN(seen) == 0 || found == nil {
			found = i
		}
	}
	return found
}

func (p *publishers) service() (found *model.Service) {
	seen := 0
	for s := range p.View().Services() {
		if seen++; !s.Gone() && p.rand.IntN(seen) == 0 {
			found = s
		}
	}
	return found
}

// report reports what is on a node: mostly as it was ordered, with services of changing health.
func (p *publishers) report(n *model.Node) {
	info := p.Insight.ServerInfo()
	p.sequence++
	in := model.ReportInstancesInput{
		UID: n.UID, Incarnation: n.Incarnation, Sequence: p.sequence, Epoch: info.Epoch,
		AppliedRevision: p.Fleet.DesiredRevision(n), Instances: []model.InstanceReportInput{},
	}
	for i := range p.View().InstancesOn(n.UID) {
		status := model.Running
		switch {
		case i.Desired == model.WantTerminated:
			continue
		case i.Desired == model.WantStopped:
			status = model.Stopped
		case p.rand.IntN(20) == 0:
			status = model.Failed
		}
		one := model.InstanceReportInput{
			Machine: i.Machine, Epoch: info.Epoch, ID: i.ID, Generation: i.Generation, Status: status,
		}
		for _, s := range p.View().ServicesOf(i.ID) {
			if s.Desired == model.WantTerminated || s.Gone() {
				continue
			}
			state, health := model.ServiceRunning, model.HealthOK
			switch roll := p.rand.IntN(10); {
			case s.Desired == model.WantStopped:
				state, health = model.ServiceStopped, model.HealthUnknown
			case roll == 0:
				health = model.HealthBad
			case roll == 1:
				state, health = model.ServiceRestarting, model.HealthBad
			}
			one.Services = append(one.Services, fixture.ServiceReport(s, state, health))
		}
		in.Instances = append(in.Instances, one)
	}
	_, _, err := p.NodeSync.ReportInstances(fixture.Ctx, in)
	p.expect(err, model.UnknownNode, model.Superseded)
}

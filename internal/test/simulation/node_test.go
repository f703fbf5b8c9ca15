package simulation_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// node is a host with an agent that is started again whenever it ends.
type node struct {
	c             *cluster
	name          string
	host          *drivertest.Host
	link          *link
	random        *random
	driver        *random // of what the driver does
	jitter        *random // of the agent's pauses
	cpus          int
	memory        int
	zone          string
	joins         time.Duration // after the cluster began
	driverFails   atomic.Bool   // the driver fails now and then
	off           atomic.Bool   // no agent starts
	isUnknown     atomic.Bool   // the next call of its agent is answered with UNKNOWN_NODE
	registrations atomic.Int64  // that the server has accepted
	wakes         chan struct{} // ends the downtime of its agent
	ports         *ports
	// equip changes the options of each new agent; nil: none.
	equip func(*agent.Options)

	mu       sync.Mutex
	addr     string
	moves    int
	boots    int
	thaws    time.Time     // the end of its last freeze
	downtime time.Duration // after the next end of the agent
	agent    *process
}

// process is one run of an agent.
type process struct {
	*agent.Agent
	dead   atomic.Bool // killed: it does and says nothing any more
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

var errDead = errors.New("this agent was killed")

func (c *cluster) newNode(k int) *node {
	name := fmt.Sprintf("node-%d", k)
	d := newRandom(c.seed, name)
	n := &node{
		c: c, name: name, host: drivertest.NewHost("minimal", "other"), ports: &ports{}, link: c.newLink(name), random: d, driver: newRandom(c.seed, name+"/driver"), jitter: newRandom(c.seed, name+"/jitter"),
		cpus: d.within(1, 6), memory: d.within(256, 4096), zone: pick(d, []string{"a", "b"}), joins: d.span(0, c.plan.chaos/2), addr: fmt.Sprintf("192.0.2.%d", k),
	}
	n.wakes = make(chan struct{})
	n.host.OnLaunch(n.launching)
	return n
}

// launching takes its time, and sometimes fails. What was begun before the host
// went down does not come to run after it.
func (n *node) launching(ctx context.Context, spec driverSpec) error {
	boots, d := n.booted(), newRandom(n.c.seed, fmt.Sprint(n.name, "/launch/", spec.Instance, "/", spec.Generation))
	if d.chance(0.3) && !sleep(ctx, d.span(0, 5*time.Second)) {
		return ctx.Err()
	}
	switch {
	case n.booted() != boots:
		return errors.New("the host went down")
	case n.driverFails.Load() && d.chance(0.2):
		return errors.New("no space left on device")
	}
	return nil
}

func (n *node) booted() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.boots
}

func (n *node) bootID() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.bootIDLocked()
}

func (n *node) bootIDLocked() string { return fmt.Sprintf("%s-boot-%d", n.name, n.boots) }

func (n *node) at() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addr
}

// idleListener is a listener that nobody reaches: nudges come through the network.
type idleListener struct {
	addr   string
	closed chan struct{}
	close  func()
}

func listener(addr string) net.Listener {
	closed := make(chan struct{})
	return idleListener{addr, closed, sync.OnceFunc(func() { close(closed) })}
}

func (q idleListener) Accept() (net.Conn, error) { <-q.closed; return nil, net.ErrClosed }
func (q idleListener) Close() error              { q.close(); return nil }
func (q idleListener) Addr() net.Addr            { return &net.TCPAddr{IP: net.ParseIP(q.addr), Port: 8080} }

// supervise keeps an agent running until the cluster ends.
func (n *node) supervise() {
	sleep(n.c.ctx, n.joins)
	for n.c.ctx.Err() == nil {
		if n.off.Load() {
			sleep(n.c.ctx, 5*time.Second)
			continue
		}
		p := n.begin()
		<-p.ended
		n.verifyEnd(p)
		n.mu.Lock()
		pause := max(n.downtime, time.Second)
		n.downtime = 0
		n.mu.Unlock()
		select {
		case <-n.c.ctx.Done():
		case <-n.wakes:
		case <-time.After(pause):
		}
	}
}

// wake starts an agent that is down.
func (n *node) wake() {
	select {
	case n.wakes <- struct{}{}:
	default:
	}
}

func (n *node) begin() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := &process{ended: make(chan struct{})}
	options := agent.Options{
		Driver: &machines{Fake: drivertest.NewFake(n.host), n: n, p: p}, Registry: &caller{n: n, p: p},
		StateDir: filepath.Join(n.c.root, n.name), ID: model.NodeID(n.name), BootID: n.bootIDLocked(),
		CPUs: n.cpus, MemoryMB: n.memory, Labels: model.Map{"zone": n.zone}, Listener: listener(n.addr), Random: n.jitter.share,
		Logger: n.c.logger.With("on", n.name), Deploy: deploy.Options{Ports: n.ports},
	}
	if n.equip != nil {
		n.equip(&options)
	}
	a, err := agent.New(options)
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithCancel(n.c.ctx)
	p.Agent, p.cancel, n.agent = a, cancel, p
	go func() {
		defer close(p.ended)
		defer cancel()
		p.err = a.Run(ctx)
	}()
	return p
}

// verifyEnd says which ends of an agent are to be: when it was told, and when an
// operator removed the node.
func (n *node) verifyEnd(p *process) {
	switch model.CodeOf(p.err) {
	case "":
	case model.Forbidden:
		n.c.note("%s: the agent was sent away", n.name)
		n.later(10 * time.Second)
	default:
		n.c.fault("%s: the agent ended with %v", n.name, p.err)
		n.later(10 * time.Second)
	}
}

func (n *node) later(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.downtime = d
}

// crash ends the agent, by force or not, for a while.
func (n *node) crash(force bool, downtime time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.downtime = downtime
	if n.agent != nil {
		n.agent.dead.Store(force)
		n.agent.cancel()
	}
}

// reboot restarts the host.
func (n *node) reboot(downtime time.Duration) {
	n.crash(true, downtime)
	n.mu.Lock()
	n.boots++
	n.mu.Unlock()
	n.host.Restart()
}

// move gives the node another address, as DHCP may after a restart.
func (n *node) move(downtime time.Duration) {
	n.crash(false, downtime)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.moves++
	n.addr = fmt.Sprintf("198.51.%d.%s", n.moves, n.addr[strings.LastIndexByte(n.addr, '.')+1:])
}

func (n *node) present() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.agent == nil {
		return nil
	}
	select {
	case <-n.agent.ended:
		return nil
	default:
		return n.agent
	}
}

func (n *node) ask(method, path string, body any) (*httptest.ResponseRecorder, error) {
	p := n.present()
	if p == nil || p.dead.Load() {
		return nil, unreachable("connection refused")
	}
	b, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	answer := httptest.NewRecorder()
	p.Handler().ServeHTTP(answer, httptest.NewRequest(method, path, strings.NewReader(string(b))))
	return answer, nil
}

func (n *node) post(nudge state.Nudge) (int, error) {
	answer, err := n.ask(http.MethodPost, "/instances/"+string(nudge.Instance)+"/provision", map[string]any{
		"instance": nudge.Instance, "desiredRevision": nudge.DesiredRevision, "incarnation": nudge.Incarnation,
	})
	if err != nil {
		return 0, err
	}
	return answer.Code, nil
}

func (n *node) identity() (model.NodeUID, int64, error) {
	answer, err := n.ask(http.MethodGet, "/identity", nil)
	if err != nil {
		return "", 0, err
	}
	var who struct {
		UID         model.NodeUID `json:"uid"`
		Incarnation int64         `json:"incarnation"`
	}
	err = json.Unmarshal(answer.Body.Bytes(), &who)
	return who.UID, who.Incarnation, err
}

// caller is the registry as one run of an agent reaches it.
type caller struct {
	n       *node
	p       *process
	changes nodelink.Link
}

func overWire[T any](ctx context.Context, a *caller, kind string, do func(context.Context, *serverRun) (T, error)) (T, error) {
	a.n.awaitThaw()
	defer a.n.awaitThaw()
	if a.p.dead.Load() {
		var none T
		return none, errDead
	}
	if slices.Contains([]string{"beat", "fetch", "report"}, kind) && a.n.isUnknown.Swap(false) {
		var none T
		return none, model.Errorf(model.UnknownNode, "register again")
	}
	as := model.Principal{Name: a.n.name, Role: model.NodeAgent}
	return call(ctx, a.n.link, kind, func(ctx context.Context, l *serverRun) (T, error) { return do(model.WithPrincipal(ctx, as), l) })
}

func (a *caller) RegisterNode(ctx context.Context, input model.RegisterNodeInput) (*client.Registration, error) {
	sent := copied[model.RegisterNodeInput](input)
	return overWire(ctx, a, "register", func(ctx context.Context, l *serverRun) (*client.Registration, error) {
		out, err := l.NodeSync.RegisterNode(ctx, copied[model.RegisterNodeInput](sent))
		if err != nil {
			return nil, err
		}
		a.n.c.heartbeats.record(l, out.Node.UID)
		a.n.c.changeLog.name(a.n, out.Remove)
		a.n.registrations.Add(1)
		info := l.Insight.ServerInfo()
		return &client.Registration{
			Node:   &client.Node{ID: out.Node.ID, UID: out.Node.UID, Incarnation: out.Node.Incarnation},
			Server: &client.ServerInfo{ClusterUID: info.ClusterUID, Epoch: info.Epoch, HeartbeatInterval: info.HeartbeatInterval},
			Remove: out.Remove, Revision: out.Revision,
		}, nil
	})
}

func (a *caller) Heartbeat(ctx context.Context, input model.HeartbeatInput) (*model.Beat, error) {
	return overWire(ctx, a, "beat", func(ctx context.Context, l *serverRun) (*model.Beat, error) {
		beat, err := l.Heartbeats.Heartbeat(ctx, input)
		if err == nil {
			a.n.c.heartbeats.record(l, input.UID)
		}
		return beat, err
	})
}

func (a *caller) Assignments(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Assignments, error) {
	return overWire(ctx, a, "fetch", func(_ context.Context, l *serverRun) (*model.Assignments, error) {
		out, err := a.changes.Assignments(func(since string) (*model.AssignmentChanges, error) {
			return l.NodeSync.AssignmentChanges(ctx, uid, incarnation, since)
		})
		if err != nil {
			return nil, err
		}
		for _, w := range out.Instances {
			if w.Desired == model.WantTerminated {
				a.n.c.changeLog.name(a.n, []string{w.Machine})
			}
			for _, s := range w.Services {
				if s.Desired == model.WantTerminated {
					a.n.c.changeLog.nameService(a.n, s.ID)
				}
			}
		}
		return copied[*model.Assignments](out), nil
	})
}

func (a *caller) Peers(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Peers, error) {
	return overWire(ctx, a, "peers", func(_ context.Context, l *serverRun) (*model.Peers, error) {
		return l.Network.Peers(ctx, uid, incarnation)
	})
}

func (a *caller) ReportInstances(ctx context.Context, input model.ReportInstancesInput) ([]string, error) {
	return a.changes.Report(input, func(in model.ReportInstancesInput) ([]string, error) { return a.report(ctx, in) })
}

func (a *caller) report(ctx context.Context, input model.ReportInstancesInput) ([]string, error) {
	sent := copied[model.ReportInstancesInput](input)
	return overWire(ctx, a, "report", func(ctx context.Context, l *serverRun) ([]string, error) {
		remove, _, err := l.NodeSync.ReportInstances(ctx, copied[model.ReportInstancesInput](sent))
		if err == nil {
			a.n.c.heartbeats.record(l, input.UID)
			a.n.c.changeLog.name(a.n, remove)
		}
		return remove, err
	})
}

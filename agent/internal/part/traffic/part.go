package traffic

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/model"
)

// Node is the rest of the agent.
type Node interface {
	// Identity returns how the server knows this agent. uid is empty before the node's first registration.
	Identity() (uid model.NodeUID, incarnation int64)
	// IsRegistered reports whether the server knows this incarnation.
	IsRegistered() bool
	// Address returns the address with which the node registers.
	Address() string
	// ServerRoots returns the certificates that the node trusts, in DER; nil: the server uses no TLS.
	ServerRoots() []byte
	// Interval returns the time between heartbeats, and JitteredInterval up to a tenth less.
	Interval() time.Duration
	JitteredInterval() time.Duration
	// OfflinePeers returns the peers that were stored in an earlier boot, or nil.
	OfflinePeers() *model.Peers
	// TriggerOfflinePlan has the plan for a boot without a server stored again.
	TriggerOfflinePlan()
	// SetConditions replaces the node's problems of one subject.
	SetConditions(subject string, found []model.NodeConditionInput)
	// RunWhenDue calls ask each time that due is raised, with retries, until ctx ends. A final error ends the agent.
	RunWhenDue(ctx context.Context, due loop.Signal, failure string, ask func(context.Context) error)
}

// Registry lists the other nodes. Its further abilities are optional.
type Registry interface {
	Peers(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Peers, error)
}

// Router is agent.Router.
type Router interface {
	Route(ctx context.Context, peers *model.Peers) error
}

// Options configures a Part. All fields but Router and Ingress are required.
type Options struct {
	ID       model.NodeID
	StateDir string
	Driver   driver.Driver
	Registry Registry
	Router   Router
	Ingress  *IngressOptions
	Random   func() float64
	Logger   *slog.Logger
}

// Part has the agent's knowledge of the cluster's network.
type Part struct {
	node               Node
	o                  Options
	routeDue, pathsDue loop.Signal

	directory *directoryCopy
	ingress   *ingressState // nil: the node has none

	mu       sync.Mutex   // guards the fields below; taken after the agent's lock
	peers    *model.Peers // the last ones; nil: not fetched yet
	peersTag string       // from the last heartbeat or plan of paths
}

// New returns a Part. Call Prepare, and then Run.
func New(node Node, o Options) *Part {
	return &Part{
		node:      node,
		o:         o,
		routeDue:  loop.NewSignal(),
		pathsDue:  loop.NewSignal(),
		directory: newDirectoryCopy(o),
	}
}

// AddConsumer has the directory passed to c, after the router and the driver. Call it before Prepare.
func (p *Part) AddConsumer(c DirectoryConsumer) {
	p.directory.consumers = append(p.directory.consumers, c)
}

// Prepare sets up the ingress and applies the stored directory. Call it once the node's identity is read, and before
// the node registers or launches an instance.
func (p *Part) Prepare(ctx context.Context) {
	p.prepareIngress()
	p.loadDirectory(ctx)
}

// Run keeps names, routes, the directory and the ingress up to date until ctx ends, and returns nil. If the cause of
// that end is FORBIDDEN, it stops the ingress.
func (p *Part) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { p.serveNames(ctx) })
	loops.Go(func() { p.updateResolvers(ctx) })
	loops.Go(func() { p.route(ctx) })
	loops.Go(func() { p.keepPaths(ctx) })
	loops.Go(func() { p.watchNetwork(ctx) })
	loops.Go(func() { p.followDirectory(ctx) })
	loops.Go(func() { p.retryDirectory(ctx) })
	loops.Go(func() { p.reportDirectory(ctx) })
	loops.Go(func() { p.runIngress(ctx) })
	loops.Wait()
	return nil
}

// NoteRegistration has the streams opened again, and the routes set. Call it after each registration.
func (p *Part) NoteRegistration() {
	p.directory.due.Raise()
	p.pathsDue.Raise()
	if p.ingress != nil {
		p.ingress.followDue.Raise()
	}
	p.routeDue.Raise()
}

// identity names this agent in calls to the server.
type identity struct {
	UID         model.NodeUID
	Incarnation int64
}

func (p *Part) identity() identity {
	uid, incarnation := p.node.Identity()
	return identity{uid, incarnation}
}

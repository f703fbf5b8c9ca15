package agent

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/internal/apporder"
	"github.com/muster-cloud/muster/agent/internal/conditions"
	"github.com/muster-cloud/muster/agent/internal/diskfull"
	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/agent/internal/nudgeport"
	"github.com/muster-cloud/muster/agent/internal/offline"
	"github.com/muster-cloud/muster/agent/internal/part/sessions"
	"github.com/muster-cloud/muster/agent/internal/part/traffic"
	"github.com/muster-cloud/muster/agent/internal/part/volumes"
	"github.com/muster-cloud/muster/agent/internal/reporting"
	"github.com/muster-cloud/muster/agent/internal/servicerecords"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/agent/internal/usage"
	"github.com/muster-cloud/muster/internal/protocol/removal"
	"github.com/muster-cloud/muster/model"
)

// DefaultListen is the default address for nudges: the server's notifications that the desired state has changed.
const DefaultListen = "127.0.0.1:8080"

// Options configures an Agent. Driver, Registry and StateDir are required. All other fields have working defaults.
type Options struct {
	Driver      driver.Driver            // runs the instances
	Registry    Registry                 // such as a *client.Client
	StateDir    string                   // for this agent only; created if missing
	Router      Router                   // connects the instances of different nodes; nil: they stay unconnected
	Credentials *credentials.Credentials // nil: the node has not joined, and accepts nudges from every caller
	Images      Images                   // downloads images from the registry; nil: only the node's own can be launched

	Deploy deploy.Options // Fetch and Ports for services; the agent sets the other fields

	// OtherServer reports whether the operator has named another server for this start than the node's own. If that
	// server does not know the node's key, Run returns an error. With the node's own server, Run retries until the key
	// is known.
	OtherServer bool

	ID       model.NodeID // default the hostname
	Listen   string       // address and port for nudges; default DefaultListen
	Listener net.Listener // used instead of listening on Listen; Run closes it; default none
	// Locate returns the address and port to listen on, instead of Listen. It is called before each registration and
	// heartbeat, and may update the server in Credentials. When the address or the server's use of TLS changes, the
	// node registers again. Default none.
	Locate        func(context.Context) string
	Advertise     string         // IP address where the node is reached; default that of Listen
	AdvertisePort int            // port where the node is reached; default that of Listen
	CPUs          int            // offered to instances; default the host's
	MemoryMB      int            // offered to instances, MiB; default the host's minus a tenth, at least 256
	Role          model.NodeRole // default COMPUTE
	Labels        model.Map      // default none
	Version       string         // of the agent; default empty
	BootID        string         // of the host's present boot; default from /proc
	Grace         time.Duration  // time for an instance or service to stop before it is killed; default 10 s
	Parallel      int            // maximum number of launches, stops and removals at a time; default 4
	Interval      time.Duration  // between heartbeats until the registry sets another; default 10 s
	Ready         func(net.Addr) // called with the address once nudges are accepted, and after changes; default none
	Reached       failpoint.Hook // called at each step of the work on a machine, for tests; default none
	Random        func() float64 // 0 to 1, varies intervals and pauses; safe for concurrent use; default math/rand/v2
	Logger        *slog.Logger   // default none

	// AlternatePort is the port to which the agent moves when a service is to be published at the port on which it
	// listens. Later starts with this option listen there too. Default none: the service is refused.
	AlternatePort int
	// StartOfflineAfter is the time without assignments after a boot, until the agent starts what the node ran. For
	// that it stores them in StateDir, with the values of variables. Default: it stores and starts nothing.
	StartOfflineAfter time.Duration
	// Ingress makes the node answer for the hosts of apps. Default: it does not.
	Ingress *IngressOptions

	hostname string
}

// Router connects the node's instances with those of other nodes.
type Router interface {
	// Route sets the routes for these peers. It is called when the peers have changed, and with every heartbeat,
	// because other programs on the host may have changed the routes.
	Route(ctx context.Context, peers *model.Peers) error
}

// IngressOptions configure how a node answers for the hosts of apps. The zero value works.
type IngressOptions struct {
	Address        string         // IP address to listen on; default all
	HTTPPort       int            // default 80
	HTTPSPort      int            // default 443
	TrustedProxies []netip.Prefix // may name the client, by header or PROXY protocol; default none
	AnyPorts       bool           // other ports are chosen if these are in use at the agent's start
	EndsWithAgent  bool           // default: it continues
}

// Agent is the process on a node. See the package documentation.
type Agent struct {
	options Options
	log     *slog.Logger // names the node

	fetchDue, passDue, registerDue, storeDue loop.Signal
	epochDue                                 loop.Signal
	fetchAwaited, reportAwaited              loop.Signal // end the pauses of rateLimited
	reportDue                                reporting.Trigger

	services   *deploy.Manager
	volumes    *volumes.Part
	traffic    *traffic.Part
	sessions   *sessions.Part
	order      *apporder.Tracker
	port       *nudgeport.Port
	usage      *usage.Monitor
	disk       *diskfull.Guard
	conditions *conditions.Set
	records    *servicerecords.Store
	contact    serverContact

	partFailure chan error // ends the agent

	mu    sync.Mutex
	state state
}

// state is shared by the agent's goroutines. mu guards all of it.
type state struct {
	file       *identity.File // nil before Run
	addr       string         // registered address of the node
	port       int
	registered bool // the registry knows this incarnation, as far as the agent knows
	// otherCluster reports that the server does not know the node's key; see refusedByOther.
	otherCluster     bool
	interval         time.Duration
	desired          *model.Assignments          // the last assignments; nil: not fetched yet
	fetched          time.Time                   // when desired was fetched
	applied          *model.Assignments          // the last assignments that services received; nil: none yet
	busy             map[string]steps.Step       // steps in progress, by disk
	failed           map[string]string           // why a launch could not be attempted, by machine
	pulls            map[string]pull             // downloads of images, by the machine that waits
	remove           map[string]bool             // machines that the registry has named as terminated
	revive           map[string]bool             // machines to start again; see identity.Revive
	past             map[string]bool             // machines that had ended before this agent started and stay ended
	failedLaunches   int                         // since the node last created a container; see countLaunch
	preparing        bool                        // a launch by an earlier agent is still in progress
	polling          bool                        // pollEarlierLaunch runs
	accepted         *model.ReportInstancesInput // the last report that the registry accepted; nil: unknown
	reportedAt       time.Time                   // when a report last had the newest runs of all checks
	sequence         int64
	acceptedSequence int64         // sequence of accepted; 0: it came with a registration
	offline          *offline.Plan // stored in an earlier boot; nil: none
}

// New returns an agent. Run starts its work. INVALID: a required option is missing.
func New(options Options) (*Agent, error) {
	switch {
	case options.Driver == nil:
		return nil, model.InvalidField("driver", "it is missing; the agent runs instances with it")
	case options.Registry == nil:
		return nil, model.InvalidField("registry", "it is missing; the agent registers the node there")
	case options.StateDir == "":
		return nil, model.InvalidField("stateDir",
			"it is empty; set the directory of the agent's state with --state-dir")
	}
	options.Listen = cmp.Or(options.Listen, DefaultListen)
	options.Role = cmp.Or(options.Role, model.Compute)
	if options.Grace <= 0 {
		options.Grace = 10 * time.Second
	}
	if options.Parallel <= 0 {
		options.Parallel = 4
	}
	if options.Interval <= 0 {
		options.Interval = 10 * time.Second
	}
	if options.Random == nil {
		options.Random = rand.Float64
	}
	options.Logger = cmp.Or(options.Logger, slog.New(slog.DiscardHandler))
	if err := options.fill(); err != nil {
		return nil, err
	}
	agent := &Agent{
		options:     options,
		log:         options.Logger.With("node", options.ID),
		partFailure: make(chan error),
		fetchDue:    loop.NewSignal(),
		passDue:     loop.NewSignal(),
		reportDue:   reporting.Trigger{Signal: loop.NewSignal()},
		registerDue: loop.NewSignal(),
		storeDue:    loop.NewSignal(),
		epochDue:    loop.NewSignal(),

		fetchAwaited:  loop.NewSignal(),
		reportAwaited: loop.NewSignal(),

		state: state{
			interval: options.Interval,
			busy:     map[string]steps.Step{},
			failed:   map[string]string{},
			pulls:    map[string]pull{},
			remove:   map[string]bool{},
			revive:   map[string]bool{},
		},
	}
	agent.newParts()
	return agent, nil
}

// Run runs the agent. It must be called only once. It returns nil when ctx ends, and an error when the agent cannot
// start or has to stop: SUPERSEDED, DUPLICATE_IDENTITY or FORBIDDEN from the registry, and at the first registration
// also errors that only a change of its settings can solve. The instances continue in any case.
func (a *Agent) Run(ctx context.Context) error {
	a.disk.MakeRoomForStart()
	file, err := identity.Open(ctx, a.options.StateDir)
	if err != nil {
		return err
	}
	defer file.Close()
	if file.Damage != nil {
		a.options.Logger.Warn("the agent's identity file is damaged; restoring it from its copy",
			"file", file.Path, "err", file.Damage)
	}
	a.options.Credentials.Mend(a.options.Logger)
	if err := a.startIncarnation(ctx, file); err != nil {
		return err
	}
	if err := a.port.Open(ctx); err != nil {
		return err
	}
	defer a.port.Close()

	a.limitTotalMemory(ctx)
	a.traffic.Prepare(ctx)
	if len(file.Read().Revive) > 0 {
		a.order.NoteBoot()
		a.disk.Rank(ctx)
	}
	parentCtx := ctx
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return a.awaitPartFailure(ctx) })
	group.Go(func() error { return a.port.Serve(ctx) })
	group.Go(func() error { return a.keepRegistered(ctx) })
	group.Go(func() error { return a.followAssignments(ctx) })
	group.Go(func() error { return a.keepOfflinePlan(ctx) })
	group.Go(func() error { return a.keepEpochStored(ctx) })
	group.Go(func() error { return a.sendReports(ctx) })
	group.Go(func() error { return a.watchDriver(ctx) })
	group.Go(func() error { return a.sessions.Run(ctx) })
	group.Go(func() error { return a.usage.MeasureUsage(ctx) })
	group.Go(func() error { return a.usage.MeasureDisks(ctx) })
	group.Go(func() error { return a.disk.Run(ctx) })
	group.Go(func() error { return a.monitorHost(ctx) })
	group.Go(func() error { return a.monitorUnits(ctx) })
	group.Go(func() error { return a.renewCertificate(ctx) })
	group.Go(func() error { return a.traffic.Run(ctx) })
	group.Go(func() error { return a.reconcile(ctx) })
	group.Go(func() error { return a.volumes.Run(ctx) })
	group.Go(func() error { return a.services.Run(ctx) })
	group.Go(func() error { return a.order.Run(ctx) })
	err = group.Wait()
	if removal.Is(err) { // otherwise a boot without a server would start apps that run elsewhere now
		a.deleteOfflinePlan(filepath.Join(a.options.StateDir, offline.FileName))
	}
	if parentCtx.Err() != nil {
		a.announceShutdown(context.WithoutCancel(parentCtx))
	}
	return err
}

// startIncarnation starts a new incarnation, and records which machines a restart of the host has ended.
func (a *Agent) startIncarnation(ctx context.Context, file *identity.File) error {
	machines, err := a.options.Driver.List(ctx)
	if err != nil {
		return fmt.Errorf("list the instances of this node: %w", err)
	}
	a.order.SetInstances(nil, machines)
	err = file.Update(func(self *identity.Identity) {
		restarted := self.BootID != "" && self.BootID != a.options.BootID
		self.Incarnation++
		if a.options.Credentials != nil {
			self.Become(a.options.Credentials.UID(), steps.DisksOf(machines))
		}
		self.Birth = cmp.Or(self.Birth, cryptorand.Text())
		self.BootID = a.options.BootID
		self.Revive = machinesToRevive(machines, self.Revive, restarted)
	})
	if err != nil {
		return err
	}
	self := file.Read()
	a.records.Load()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.state.file = file
	for _, name := range self.Revive {
		a.state.revive[name] = true
	}
	a.state.past = map[string]bool{}
	for _, machine := range machines {
		a.state.past[machine.Spec.Machine] = machine.State == driver.Exited && !a.state.revive[machine.Spec.Machine]
	}
	a.options.Logger.Info("the agent started", "node", a.options.ID, "incarnation", self.Incarnation,
		"machines", len(machines), "revive", len(self.Revive))
	return nil
}

// machinesToRevive returns the machines to start again: the ones that the host's last restart has ended, and the ones
// that are left from earlier restarts. Machines that had ended before the restart stay ended.
func machinesToRevive(machines []driver.Status, before []string, restarted bool) []string {
	var revive []string
	for _, machine := range machines {
		endedByRestart := restarted && steps.EndCode(machine) == model.BecauseNodeRestarted
		isLeftOver := slices.Contains(before, machine.Spec.Machine)
		if machine.State == driver.Exited && (endedByRestart || isLeftOver) {
			revive = append(revive, machine.Spec.Machine)
		}
	}
	return revive
}

// identity returns the agent's identity; false: Run has not read it yet.
func (a *Agent) identity() (self identity.Identity, ok bool) {
	a.mu.Lock()
	file := a.state.file
	a.mu.Unlock()
	if file == nil {
		return identity.Identity{}, false
	}
	return file.Read(), true
}

// watchDriver triggers a reconciliation and a report whenever the driver reports a change.
func (a *Agent) watchDriver(ctx context.Context) error {
	for range a.options.Driver.Watch(ctx) {
		a.passDue.Raise()
		a.reportDue.Raise()
		a.sessions.NoteMachineChange()
	}
	return nil
}

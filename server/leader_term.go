package server

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/notify/sender"
	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/internal/backups"
	"github.com/muster-cloud/muster/server/internal/datadir"
	"github.com/muster-cloud/muster/server/internal/exec"
	"github.com/muster-cloud/muster/server/internal/feed"
	"github.com/muster-cloud/muster/server/internal/ha/members"
	"github.com/muster-cloud/muster/server/internal/httpguard"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
	"github.com/muster-cloud/muster/server/internal/routeauth"
	"github.com/muster-cloud/muster/server/internal/transfer"
	"github.com/muster-cloud/muster/server/internal/zone"
	"github.com/muster-cloud/muster/server/registry"
)

// deposedTimeout is drainTimeout for a server that no longer leads. Its requests cannot succeed.
const deposedTimeout = 500 * time.Millisecond

// leaderTerm is one run of the registry, with all that depends on it. A single server has one term. Of several
// servers, the leader begins one each time that it is elected.
type leaderTerm struct {
	*Server
	hub       *watch.Hub
	registry  *registry.Registry
	transport *transport.Handler
	auth      *routeauth.Authenticator
	execs     *exec.Sessions
	discovery *feed.Discovery
	backups   *backups.Backups
	files     *transfer.Files
	zone      *zone.Zone
	members   *members.Members
	handler   http.Handler

	requests sync.RWMutex // each request holds it for reading
	stopping atomic.Bool
	released sync.Once
	deposed  chan struct{} // closed when the leadership ends
}

// newTerm creates the parts in order of their dependencies: hub, registry, schema, transport, routes. The caller must
// close the term, also after an error.
func (s *Server) newTerm(ctx context.Context) (t *leaderTerm, err error) {
	o := s.options
	t = &leaderTerm{Server: s, hub: watch.New(s.store, watch.Options{}), discovery: &feed.Discovery{}}
	t.deposed = make(chan struct{})
	t.members = t.newMembers()
	t.files = t.newFiles()
	if err := t.openBackups(ctx); err != nil {
		return t, err
	}
	rules := o.registry()
	rules.Probe = t.probeUnlessStopping(s.newProbe())
	rules.ListensAt = s.listAddresses
	deps := registry.Deps{
		AlertSender:     sender.Sender{},
		Store:           s.store,
		History:         s.store,
		Hub:             t.hub,
		Agents:          s.agents,
		Logger:          s.log,
		KeysChanged:     t.expel,
		RolloutStep:     o.RolloutStep,
		Backups:         t.backups,
		VolumeTarget:    &t.backups.Destination,
		HasVolumeTarget: s.repositories != nil,
		Uploads:         s.storage.Uploads,
		ImageSource:     t.files.ImageSource(),
		Files:           t.files.Lost,
		MountedFiles:    t.files.MountedFiles(),
		Logins:          s.store,
		Feed:            t.discovery,
		Servers:         t.members,
		ACME:            s.acme,
		NewChecker:      externalcheck.New,
		Keyless:         o.Keyless,
	}
	deps.Encryptor = t.newEncryptor()
	if s.authority != nil {
		deps.Certificates = s.authority
	}
	if t.registry, err = registry.Open(ctx, deps, rules); err != nil {
		return t, err
	}
	t.files.Registry = t.registry
	if err := t.openFeed(ctx); err != nil {
		return t, err
	}
	t.auth = routeauth.New(routeauth.Options{
		Keys:          t.registry.Access,
		Keyless:       o.Keyless,
		AuditRefused:  t.registry.AuditRefused,
		Authenticated: t.noteAgentConnection,
	})
	t.zone = zone.New(t.feedEntries)
	t.transport = t.graphql()
	t.execs = exec.New(exec.Options{
		Registry:     t.registry,
		Agents:       t.registry.AgentCalls,
		Admitted:     t.registry.Access.Admitted,
		Ping:         o.ping(),
		CheckOrigin:  t.transport.SameOrigin,
		RefuseCaller: respond.Refusal,
		WriteError:   respond.Error,
	})
	t.registry.RunCommand = t.execs.RunCommand
	t.registry.FetchPage = t.execs.FetchPage
	t.handler = httpguard.OwnPages(o.AllowedOrigins, t.mux())
	return t, nil
}

// run runs the registry until stop ends, the term is deposed or a part fails. It calls begun when it can answer
// requests, and drain to end them.
func (t *leaderTerm) run(stop context.Context, begun func(), drain func(context.Context) error) error {
	group, failed := errgroup.WithContext(stop)
	// The registry outlives stop, because running requests still need it.
	background, stopRegistry := context.WithCancel(context.WithoutCancel(stop))
	defer stopRegistry()
	group.Go(func() error { return t.registry.Run(background) })
	if err := t.ensureAccess(stop); err != nil {
		if stop.Err() != nil { // stopped before the start
			err = nil
		}
		stopRegistry()
		return errors.Join(err, group.Wait())
	}
	t.registry.Heartbeats.Listening()
	group.Go(func() error { return t.files.Sweep(background) })
	group.Go(func() error { return t.files.Repair(background, t.filesEvery()) })
	group.Go(func() error { return t.newTargetTester().Run(background) })
	group.Go(func() error { return t.updateZone(background) })
	publishing, stopPublishing := context.WithCancel(background)
	defer stopPublishing()
	group.Go(func() error { return t.discovery.Run(publishing) })
	group.Go(func() error { return t.backups.Run(background) })
	group.Go(func() error { return t.members.Watch(background) })
	group.Go(func() error { return t.moveFeed(publishing) })
	group.Go(func() error { return t.encryptionPeers().SpreadKey(background, t.store.Key, t.members.Leads) })
	t.current.Store(t)
	begun()
	limit := drainTimeout
	select {
	case <-failed.Done():
		t.members.Yield()
	case <-t.deposed:
		limit = deposedTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(stop), limit)
	defer cancel()
	if t.stopping.Store(true); t.feedHost.Listens() && t.membership.Group() != nil {
		stopPublishing() // the drain begins with the end of this server's NATS
	}
	err := drain(ctx)
	stopRegistry()
	return errors.Join(err, group.Wait())
}

// follow ties the term to a leadership.
func (t *leaderTerm) follow(r *quorum.Leadership) {
	t.members.SetLeadership(r)
	context.AfterFunc(r, func() { close(t.deposed) })
}

// serve answers a request.
func (t *leaderTerm) serve(w http.ResponseWriter, r *http.Request) {
	t.requests.RLock()
	defer t.requests.RUnlock()
	if fromIngress(r) {
		t.serveConsoleHost(w, r)
		return
	}
	takeover.SetReplaced(w.Header(), t.groups.Replaced) // the servers that the client must no longer use
	if t.members.Decorate(w, r) {
		t.handler.ServeHTTP(w, r)
	}
}

// endStreams ends commands and subscriptions.
func (t *leaderTerm) endStreams(ctx context.Context) error {
	t.execs.Close()
	return t.transport.Shutdown(ctx)
}

// awaitRequests waits until the running requests or ctx have ended.
func (t *leaderTerm) awaitRequests(ctx context.Context) {
	for ; !t.requests.TryLock(); time.Sleep(5 * time.Millisecond) {
		if ctx.Err() != nil {
			return
		}
	}
	t.requests.Unlock()
}

// close releases the term after run. It can be called repeatedly.
func (t *leaderTerm) close() (err error) {
	t.released.Do(func() { err = t.discovery.Close() })
	return err
}

// ensureAccess makes sure that an ADMIN key exists. Of several servers, the first one has done that.
func (t *leaderTerm) ensureAccess(ctx context.Context) error {
	switch {
	case t.options.Keyless:
		t.log.Warn("access keys are disabled: every program on this machine has full control")
		return nil
	case t.membership.Group() != nil:
		return nil
	}
	return t.ensureAdminKey(ctx)
}

// expel ends the streams and commands of callers whose access keys became invalid.
func (t *leaderTerm) expel() {
	t.transport.Expel()
	t.execs.Expel()
}

func (s *Server) newProbe() *listener.Probe {
	if s.authority == nil {
		return listener.NewProbe(s.Addr(), nil)
	}
	return listener.NewProbe(s.Addr(), s.authority.Party().CallServer())
}

// probeUnlessStopping returns the probe, which always succeeds during the shutdown: a port that was closed on
// purpose is no reason to postpone the expiry of nodes.
func (t *leaderTerm) probeUnlessStopping(p *listener.Probe) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := p.Ask(ctx); err != nil && !t.stopping.Load() {
			return err
		}
		return nil
	}
}

// ready returns the reason why the server refuses mutations, or nil.
func (t *leaderTerm) ready() error {
	if t.stopping.Load() {
		return errors.New("the server is stopping")
	}
	if err := t.registry.Insight.StorageFailure(); err != nil { // first, because the next check can hang with the disk
		return err
	}
	return datadir.CheckWritable(t.options.DataDir)
}

package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/upload"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/images"
	"github.com/muster-cloud/muster/registry/store"
	"github.com/muster-cloud/muster/registry/watch"
)

// The limits of HTTP. The transport sets those of WebSockets.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 30 * time.Second
	writeTimeout      = 60 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 16 << 10
	// drainTimeout limits the time from the request to stop until the registry stops.
	drainTimeout = 10 * time.Second
)

// Server is the control plane of a cluster.
type Server struct {
	options      Options
	log          *slog.Logger
	listener     *cappedListener
	store        *store.Store
	hub          *watch.Hub
	registry     *registry.Registry
	images       *images.Store
	uploads      *upload.Store
	transport    *transport.Handler
	agents       *agents
	auth         *authenticator
	execs        execs
	discovery    *discovery
	backups      *backups
	repositories backup.Repositories // of volumes; nil: none
	authority    *authority          // nil: no TLS
	given        *givenCertificate   // the operator's own certificate; nil: none
	http         *http.Server
	idle         idleConns

	stopping atomic.Bool
	closing  func() error
	quit     chan struct{} // closed by Close
	serving  chan struct{} // closed once the server accepts requests and the first key exists

	mu      sync.Mutex
	closed  bool
	running chan struct{} // closed at the end of Run; nil before Run
}

// Open binds the listening address, locks the data directory and loads the state. The server accepts requests only in
// Run. On failure Open releases everything. Errors that an operator can fix are *muster.Error.
func Open(ctx context.Context, o Options) (*Server, error) {
	o = o.withDefaults()
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if err := checkKeyless(o); err != nil {
		return nil, err
	}
	listener, err := listen(o.Listen)
	if err != nil {
		return nil, err
	}
	s := &Server{
		options: o, log: o.Logger, quit: make(chan struct{}), serving: make(chan struct{}),
		listener: newCappedListener(listener, o.MaxConnections),
	}
	if o.servesTLS() {
		s.authority = &authority{dir: filepath.Join(o.DataDir, authorityDir), names: o.tlsNames(), log: o.Logger, now: o.Now}
	}
	s.agents = newAgents(s.authority)
	s.closing = sync.OnceValue(s.close)
	if err := s.assemble(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// assemble creates the parts in order of their dependencies: store, hub, registry, schema, transport, routes.
func (s *Server) assemble(ctx context.Context) (err error) {
	o := s.options
	if s.store, err = store.Open(ctx, store.Options{Dir: o.DataDir, Logger: s.log, Remains: remains()}); err != nil {
		return err
	}
	if err := errors.Join(s.removeBackupTemp(), s.openImages(), s.openUploads(), s.openRepositories()); err != nil {
		return err
	}
	s.hub = watch.New(s.store, watch.Options{})
	rules := o.registry()
	rules.Probe = s.heard(newProbe(s.Addr(), s.authority))
	deps := registry.Deps{Store: s.store, History: s.store, Hub: s.hub, Agents: s.agents, Logger: s.log, KeysChanged: s.expel}
	deps.RolloutStep = s.options.RolloutStep
	if s.authority != nil {
		deps.Certificates = s.authority
	}
	s.backups = &backups{s: s}
	if err := s.backups.open(ctx); err != nil {
		return err
	}
	deps.Backups, deps.Uploads, deps.HasVolumeTarget = s.backups, s.uploads, s.repositories != nil
	deps.ImageSource, deps.Logins = imageSource{s.images, s.log}, s.store
	s.discovery = &discovery{}
	deps.Feed = s.discovery
	s.registry, err = registry.Open(ctx, deps, rules)
	if err != nil {
		return err
	}
	if err := s.openTLS(ctx, s.registry.ServerInfo().ClusterUID); err != nil {
		return err
	}
	if err := s.discovery.open(ctx, s.registry, o); err != nil {
		return err
	}
	s.auth = newAuthenticator(s)
	s.transport = s.graphql()
	s.http = &http.Server{
		Handler:           securityHeaders(newHosts(o.Listen, o.hostNames()).restrictHosts(ownPages(o.AllowedOrigins, s.mux()), o.servesTLS())),
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnState:         s.idle.note,
		ErrorLog:          slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
	}
	return nil
}

// remains lists files that exist only after a first start. If they exist without a database, the database was lost.
func remains() []string {
	return []string{adminKeyFile, imagesDir, uploadsDir, feedDir, authorityDir, restoreDir}
}

// Addr returns the listening address with the actual port.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// URL returns the URL of the server for clients on this machine.
func (s *Server) URL() string {
	scheme := "http"
	if s.authority != nil {
		scheme = "https"
	}
	return scheme + "://" + waysTo(s.Addr())[0]
}

// ClusterUID returns the unique identity of the cluster.
func (s *Server) ClusterUID() string { return s.registry.ServerInfo().ClusterUID }

// Serving returns a channel that is closed once the server accepts requests and the file with the first key exists.
func (s *Server) Serving() <-chan struct{} { return s.serving }

// Run serves until ctx ends, Close is called or a part fails. It then shuts down in the order that the package
// documentation describes. It can be called once.
func (s *Server) Run(ctx context.Context) error {
	running, err := s.begin()
	if err != nil {
		return err
	}
	defer close(running)
	group, failed := errgroup.WithContext(ctx)
	// The registry outlives ctx, because running requests still need it.
	background, stopRegistry := context.WithCancel(context.WithoutCancel(ctx))
	defer stopRegistry()
	group.Go(func() error { return s.registry.Run(background) })
	if err := s.welcome(ctx); err != nil {
		if ctx.Err() != nil { // stopped before the start
			err = nil
		}
		stopRegistry()
		return errors.Join(err, group.Wait())
	}
	s.registry.Listening()
	group.Go(func() error { return s.sweepFiles(background) })
	group.Go(func() error { return s.discovery.run(background) })
	group.Go(func() error { return s.backups.run(background) })
	group.Go(s.serve)
	group.Go(func() error {
		defer stopRegistry()
		select {
		case <-failed.Done():
		case <-s.quit:
		}
		return s.drain(context.WithoutCancel(ctx))
	})
	close(s.serving)
	s.log.Info("serving", "url", s.URL(), "addr", s.Addr().String(), "data_dir", s.options.DataDir)
	defer s.log.Info("stopped")
	return group.Wait()
}

// welcome makes sure that an ADMIN key exists.
func (s *Server) welcome(ctx context.Context) error {
	if s.options.Keyless {
		s.log.Warn("access keys are disabled: every program on this machine has full control")
		return nil
	}
	return s.ensureAdminKey(ctx)
}

// expel ends the streams and commands of callers whose access keys became invalid.
func (s *Server) expel() {
	s.transport.Expel()
	s.execs.expel(s.registry.Admitted)
}

// heard returns the probe, which always succeeds during the shutdown: a port that was closed on purpose is no reason to
// postpone the expiry of nodes.
func (s *Server) heard(p *probe) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := p.ask(ctx); err != nil && !s.stopping.Load() {
			return err
		}
		return nil
	}
}

// begin marks the start of Run. It fails after Close and on a second call.
func (s *Server) begin() (running chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.running != nil {
		return nil, fmt.Errorf("run the server: %w", http.ErrServerClosed)
	}
	s.running = make(chan struct{})
	return s.running, nil
}

func (s *Server) serve() error {
	var listener net.Listener = s.listener
	if s.authority != nil {
		listener = &tlsOrPlainListener{Listener: listener, config: s.serverTLS()}
	}
	err := s.http.Serve(listener)
	if s.stopping.Load() && (errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed)) {
		return nil
	}
	return fmt.Errorf("serve on %s: %w", s.Addr(), err)
}

// drain performs the first steps of the shutdown: it stops accepting connections, ends subscriptions and waits for
// running requests. Run then stops the registry, which flushes its state, and Close closes the store.
func (s *Server) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	s.stopping.Store(true)
	err := s.listener.Close()
	s.execs.close()
	err = errors.Join(err, s.transport.Shutdown(ctx))
	s.idle.close()
	if shutdownErr := s.http.Shutdown(ctx); shutdownErr != nil {
		s.log.Warn("running requests were aborted after the timeout", "err", shutdownErr)
		err = errors.Join(err, s.http.Close())
	}
	return err
}

// Close stops Run, waits for it, and releases the address and the data directory. It can be called repeatedly.
func (s *Server) Close() error { return s.closing() }

func (s *Server) close() error {
	s.mu.Lock()
	s.closed = true
	running := s.running
	s.mu.Unlock()
	close(s.quit)
	if running != nil {
		<-running
	}
	s.agents.close()
	err := s.listener.Close()
	if s.discovery != nil {
		err = errors.Join(err, s.discovery.close())
	}
	if s.store != nil {
		err = errors.Join(err, s.store.Close())
	}
	return err
}

// ready returns the reason why the server refuses mutations, or nil.
func (s *Server) ready() error {
	if s.stopping.Load() {
		return errors.New("the server is stopping")
	}
	if err := s.registry.Ready(); err != nil {
		return err
	}
	return writable(s.options.DataDir)
}

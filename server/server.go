package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/server/internal/acmeclient"
	"github.com/muster-cloud/muster/server/internal/agentclient"
	"github.com/muster-cloud/muster/server/internal/authority"
	"github.com/muster-cloud/muster/server/internal/backups"
	"github.com/muster-cloud/muster/server/internal/certfile"
	"github.com/muster-cloud/muster/server/internal/datadir"
	"github.com/muster-cloud/muster/server/internal/feed"
	"github.com/muster-cloud/muster/server/internal/feedcluster"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/ha/forward"
	"github.com/muster-cloud/muster/server/internal/ha/grouprecord"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/transfer"
	"github.com/muster-cloud/muster/server/store"
	"github.com/muster-cloud/muster/server/store/restore"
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

// Server is the control plane of a cluster, or one of several servers that are.
type Server struct {
	options      Options
	log          *slog.Logger
	listener     *listener.Capped
	dns          *feed.DNSSockets // nil: none
	cluster      string           // its uid
	drill        bool             // the cluster was recovered for practice, and must not affect the real one
	store        *store.Store     // nil: the server only votes
	unlock       func()           // frees the data directory of such a server
	storage      transfer.Storage // zero: the server only votes
	agents       *agentclient.Client
	acme         *acmeclient.Client
	feedHost     *feedcluster.Host
	repositories backup.Repositories   // of volumes; nil: none
	authority    *authority.Authority  // nil: no TLS, or the server only votes
	given        *certfile.Certificate // the operator's own certificate; nil: none
	http         *http.Server
	idle         listener.IdleConns

	first   *leaderTerm                // nil: the server has started as one of several
	current atomic.Pointer[leaderTerm] // the newest that has begun

	membership *ha.Membership
	peerCalls  http.Handler
	admitting  sync.Mutex // held while a server joins
	forwarder  *forward.Forwarder

	groups           grouprecord.Record
	warnedOfRecovery sync.Once

	closing     func() error
	closingDown context.Context // ends when the shutdown begins
	closeDown   context.CancelFunc
	serving     chan struct{} // closed once the server accepts requests and the first key exists

	mu      sync.Mutex
	closed  bool
	running chan struct{} // closed at the end of Run; nil before Run
}

// Open binds the listening address, locks the data directory and loads the state. If the server is to join others, it
// does so first. The server accepts requests only in Run. On failure Open releases everything. Errors that an operator
// can fix are *model.Error.
func Open(ctx context.Context, o Options) (*Server, error) {
	o = o.withDefaults()
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if err := checkKeyless(o); err != nil {
		return nil, err
	}
	if err := checkNewDestinations(o); err != nil {
		return nil, err
	}
	acme, err := o.ACME.newClient(o.Version)
	if err != nil {
		return nil, err
	}
	feedHost, err := newFeedHost(o)
	if err != nil {
		return nil, err
	}
	socket, err := listener.Open(o.Listen, DefaultListen, min(o.MaxConnections, o.OpenFiles.Connections()))
	if err != nil {
		return nil, err
	}
	s := &Server{
		options: o, log: o.Logger, serving: make(chan struct{}), membership: ha.NewMembership(),
		listener: socket, feedHost: feedHost, acme: acme,
	}
	s.closingDown, s.closeDown = context.WithCancel(context.Background())
	if o.servesTLS() {
		s.authority = authority.New(authority.Options{
			DataDir: o.DataDir,
			Names:   o.tlsNames(),
			Logger:  o.Logger,
			Now:     o.Now,
		})
	}
	s.agents = agentclient.New(s.authority)
	s.closing = sync.OnceValue(s.close)
	s.http = &http.Server{
		Handler:           s.newDispatcher(),
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnState:         s.idle.TrackState,
		ConnContext:       listener.WithConn,
		ErrorLog:          slog.NewLogLogger(s.log.Handler(), slog.LevelDebug),
		TLSNextProto: map[string]func(*http.Server, *tls.Conn, http.Handler){
			feedcluster.Protocol: func(_ *http.Server, conn *tls.Conn, _ http.Handler) { s.serveFeed(conn) },
		},
	}
	s.forwarder = &forward.Forwarder{
		Membership:   s.membership,
		ErrorLog:     s.http.ErrorLog,
		WriteTimeout: writeTimeout,
		Silence:      2 * o.PingInterval,
		AtShutdown:   s.atShutdown,
	}
	if err := s.assemble(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// atShutdown calls f when the shutdown begins, unless stop is called before.
func (s *Server) atShutdown(f func()) (stop func() bool) { return context.AfterFunc(s.closingDown, f) }

func (s *Server) assemble(ctx context.Context) (err error) {
	if s.dns, err = feed.ListenForDNS(s.options.DNSListen); err != nil {
		return err
	}
	m, joined, err := s.loadMember(ctx)
	if err != nil {
		return err
	}
	if m != nil {
		return s.openMember(ctx, m, joined)
	}
	if err := s.openData(ctx, false); err != nil {
		return err
	}
	if err := s.feedHost.Alone(ctx); err != nil {
		return fmt.Errorf("open the discovery feed: %w", err)
	}
	if s.first, err = s.newTerm(ctx); err != nil {
		return err
	}
	if err := s.first.resumeFeed(ctx); err != nil {
		return err
	}
	s.cluster = s.first.registry.Insight.ServerInfo().ClusterUID
	return s.openTLS(ctx, s.cluster)
}

// openData opens the database and the files beside it.
func (s *Server) openData(ctx context.Context, replica bool) (err error) {
	s.store, err = store.Open(ctx, store.Options{
		Dir: s.options.DataDir, Logger: s.log, Remains: remains(), Replica: replica,
		ShareKey: s.encryptionPeers().ShareKey, ForgetSecrets: s.options.ForgetSecrets,
		RestoreAdvice: backups.AdviseRestore(s.options.DataDir),
	})
	if err != nil {
		return err
	}
	if err := s.readDrillMark(ctx); err != nil {
		return err
	}
	if s.authority != nil {
		s.authority.SetStore(s.store)
	}
	return errors.Join(backups.RemoveTemporary(s.options.DataDir), s.openStorage(), s.openRepositories())
}

// remains lists files that exist only after a first start. If they exist without a database, the database was lost.
func remains() []string {
	return []string{adminKeyFile, transfer.ImagesDir, transfer.UploadsDir, feedDir, authority.Dir, restore.StagingDir}
}

// Addr returns the listening address with the actual port.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// URL returns the URL of the server for clients on this machine.
func (s *Server) URL() string {
	scheme := "http"
	if s.options.servesTLS() {
		scheme = "https"
	}
	return scheme + "://" + listener.WaysTo(s.Addr())[0]
}

// ClusterUID returns the unique identity of the cluster.
func (s *Server) ClusterUID() string { return s.cluster }

// OnlyVotes reports whether the server is one of several, and answers no clients.
func (s *Server) OnlyVotes() bool { return s.store == nil }

// Serving returns a channel that is closed once the server accepts requests and the file with the first key exists.
// One of several servers does not wait for a leader.
func (s *Server) Serving() <-chan struct{} { return s.serving }

// Run serves until ctx ends, Close is called, a part fails or the server is removed from its cluster. It then shuts
// down in the order that the package documentation describes. It can be called once.
func (s *Server) Run(ctx context.Context) error {
	running, err := s.begin()
	if err != nil {
		return err
	}
	defer close(running)
	group, stop := errgroup.WithContext(ctx)
	stop, cancel := context.WithCancel(stop)
	defer cancel()
	defer context.AfterFunc(s.closingDown, cancel)()
	begun := func() {
		group.Go(s.serve)
		group.Go(func() error { return s.serveDNS(s.closingDown) })
		group.Go(func() error { return s.storage.Scan(s.closingDown, s.filesEvery()) })
		group.Go(func() error { return datadir.KeepOwner(s.closingDown, s.options.DataDir, s.log) })
		if s.store != nil {
			group.Go(func() error { return datadir.KeepReserve(s.closingDown, s.options.DataDir, store.FileName) })
		}
		group.Go(func() error { return s.markObservedTime(s.closingDown) })
		close(s.serving)
		s.log.Info("serving", "url", s.URL(), "addr", s.Addr().String(), "data_dir", s.options.DataDir)
	}
	if s.first == nil {
		begun()
	} else {
		err = s.runFirst(stop, begun)
	}
	if err == nil && stop.Err() == nil {
		err = s.runMember(stop)
	}
	limit, done := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer done()
	defer s.log.Info("stopped")
	return errors.Join(err, s.drain(limit, nil), group.Wait())
}

// runFirst runs the term of a single server. If others have joined, it may end before the server does.
func (s *Server) runFirst(stop context.Context, begun func()) error {
	t := s.first
	err := t.run(stop, begun, func(limit context.Context) error { return s.endTerm(stop, limit, t) })
	if r := t.members.Leadership(); r != nil {
		// A server that stops hands over first. The log refuses its last writes from then on, even before r ends.
		if r.Err() != nil || stop.Err() != nil {
			err = nil
		}
		r.End()
		return errors.Join(err, t.close())
	}
	return err
}

// endTerm ends the requests of a term. If the server stops, it also closes the port.
func (s *Server) endTerm(stop, limit context.Context, t *leaderTerm) error {
	if stop.Err() != nil || t.members.Leadership() == nil {
		return s.drain(limit, t)
	}
	s.log.Info("this server no longer leads")
	_ = t.endStreams(limit) // clients that are cut resume like the others
	t.awaitRequests(limit)
	return nil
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
	var socket net.Listener = s.listener
	if s.options.servesTLS() {
		socket = &listener.TLSOrPlain{Listener: socket, Config: s.serverTLS(), Divert: s.serveFeed}
	}
	err := s.http.Serve(socket)
	if s.closingDown.Err() != nil && (errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed)) {
		return nil
	}
	return fmt.Errorf("serve on %s: %w", s.Addr(), err)
}

// drain performs the first steps of the shutdown: it stops accepting connections, ends the subscriptions of a term
// unless that is nil, and waits for running requests. The term then stops the registry, which flushes its state, and
// Close closes the store.
func (s *Server) drain(ctx context.Context, t *leaderTerm) error {
	s.feedHost.Leave()
	s.closeDown()
	err := s.listener.Close()
	if t != nil {
		err = errors.Join(err, t.endStreams(ctx))
	}
	s.idle.Close()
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
	s.closeDown()
	if running != nil {
		<-running
	}
	s.agents.Close()
	s.dns.Close()
	err := s.listener.Close()
	if s.first != nil {
		err = errors.Join(err, s.first.close())
	}
	err = errors.Join(err, s.feedHost.Close(), s.adoptBackups())
	if g := s.membership.Group(); g != nil {
		err = errors.Join(err, g.Close())
	}
	if s.store != nil {
		err = errors.Join(err, s.store.Close())
	}
	if s.unlock != nil {
		s.unlock()
	}
	return err
}

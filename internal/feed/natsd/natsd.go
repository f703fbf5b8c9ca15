// Package natsd runs a NATS server with JetStream in this process, alone or in a cluster, and restarts it after its
// store has failed.
package natsd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// startTimeout limits how long the server may take to read its store. diskTrial is the number of bytes written to test
// a disk after a failure. restartPause is the minimum time between two restarts because of a failed store.
const (
	startTimeout = 30 * time.Second
	diskTrial    = 1 << 20
	restartPause = time.Minute
)

// finishTimeout limits how long a stopping server may take to complete its requests. finishPoll is the interval at
// which they are counted.
const (
	finishTimeout = 5 * time.Second
	finishPoll    = 5 * time.Millisecond
)

// Server is a NATS server in this process. Its methods are safe for concurrent use.
type Server struct {
	opts Options

	// turn is held while the server is started or stopped, which may take long.
	turn      chan struct{}
	restarted time.Time // last restart because of a failed store
	closed    bool

	mu     sync.Mutex
	server *server.Server
}

// New returns a Server without starting it: Heal starts it, and Close stops it.
func New(opts Options) *Server { return &Server{opts: opts, turn: make(chan struct{}, 1)} }

// start starts a server on the directory.
func (e *Server) start(ctx context.Context) (*server.Server, error) {
	if err := os.MkdirAll(e.opts.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("the feed's directory: %w", err)
	}
	s, err := server.NewServer(e.opts.settings())
	if err != nil {
		return nil, fmt.Errorf("the feed's NATS server: %w", err)
	}
	log := &natsLog{log: e.opts.Logger, quiet: e.opts.Cluster != nil}
	s.SetLoggerV2(log, false, false, false)
	s.Start()
	if err = waitReady(ctx, s, log); err == nil {
		err = e.opts.limit(s)
	}
	if err != nil {
		s.Shutdown()
		s.WaitForShutdown()
		return nil, err
	}
	return s, nil
}

// waitReady waits until s is ready, or returns why it cannot start.
func waitReady(ctx context.Context, s *server.Server, log *natsLog) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for ctx.Err() == nil {
		if err := log.failure(); err != nil {
			return fmt.Errorf("the feed's NATS server: %w", err)
		}
		if s.ReadyForConnections(100*time.Millisecond) && s.JetStreamEnabled() {
			return nil
		}
	}
	return fmt.Errorf("the feed's NATS server did not start: %w", context.Cause(ctx))
}

// InProcessConn connects to the server without a socket. It implements the interface of [nats.InProcessServer].
func (e *Server) InProcessConn() (net.Conn, error) {
	if s := e.Running(); s != nil {
		return s.InProcessConn()
	}
	return nil, errors.New("the feed's NATS server is stopped")
}

// Addr returns the address on which the server listens, or "" when it does not.
func (e *Server) Addr() string {
	if s := e.Running(); s != nil && s.Addr() != nil {
		return s.Addr().String()
	}
	return ""
}

// Running returns the server, or nil when there is none.
func (e *Server) Running() *server.Server {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.server
}

func (e *Server) set(s *server.Server) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.server = s
}

// Heal starts the server if it is not running, and waits until it is ready. It restarts a server whose store has
// failed, for example because of a full disk, as soon as files can be written again. Otherwise it does nothing. Its
// error says why the feed is down.
func (e *Server) Heal(ctx context.Context) error {
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if e.closed {
		return nil
	}
	if s := e.Running(); s != nil {
		failed := storeFailure(s)
		if failed == nil {
			return nil
		}
		if err := e.tryDisk(); err != nil {
			return fmt.Errorf("%w; free disk space there: %w", failed, err)
		}
		if time.Since(e.restarted) < restartPause {
			return failed // failed again: the cause persists
		}
		e.restarted = time.Now()
		e.opts.Logger.Warn("the feed's NATS server is started again, for its store has failed", "err", failed)
	}
	e.halt()
	s, err := e.start(ctx)
	if err != nil {
		return err
	}
	e.set(s)
	return nil
}

// storeFailure returns why a server no longer stores messages. The server does not report this to publishers.
func storeFailure(s *server.Server) error {
	if !s.JetStreamEnabled() {
		return errors.New("the feed's JetStream has given up")
	}
	health := s.Healthz(&server.HealthzOptions{Details: true})
	for _, h := range health.Errors {
		if h.Type == server.HealthzErrorStream && strings.Contains(h.Error, "write error") {
			return fmt.Errorf("the feed's store has failed: %s", h.Error)
		}
	}
	return nil
}

// tryDisk returns an error when files cannot be written.
func (e *Server) tryDisk() error {
	f, err := os.Create(filepath.Join(e.opts.Dir, ".trial"))
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, diskTrial))
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
}

// Close stops the server and waits until it has closed its files.
func (e *Server) Close() error {
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	e.closed = true
	e.halt()
	return nil
}

// Stop stops the server until the next Heal.
func (e *Server) Stop() {
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	e.halt()
}

// halt stops the server. The caller holds the turn.
func (e *Server) halt() {
	s := e.Running()
	if s == nil {
		return
	}
	e.set(nil) // so that our own connections cannot reconnect
	finishRequests(s)
	s.Shutdown()
	s.WaitForShutdown()
}

// finishRequests disconnects all clients and waits until the server has completed their JetStream requests. A shutdown
// does not wait for a stream that is being created, whose store would continue to write into the files of the next
// server.
func finishRequests(s *server.Server) {
	if all, err := s.Connz(nil); err == nil {
		for _, client := range all.Conns {
			_ = s.DisconnectClientByID(client.Cid) // an error means that the client has already left
		}
	}
	for deadline := time.Now().Add(finishTimeout); time.Now().Before(deadline); {
		time.Sleep(finishPoll)
		if js, err := s.Jsz(nil); err != nil || js.API.Inflight == 0 {
			return
		}
	}
}

package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/internal/test/sqlitetest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/store"
)

// cluster is everything that a seed plays with.
type cluster struct {
	*trace
	seed       uint64
	plan       plan
	root       string
	logger     *slog.Logger
	network    network
	diskFaults *diskFaults
	changeLog  *changeLog
	heartbeats *heartbeats
	harms      harms

	maintenanceEndedFor sync.Map // has the services that a request for the end of a maintenance has named

	wall       atomic.Int64 // how far the wall clock was set off
	portClosed atomic.Bool  // the server's own port does not answer
	serverRun  atomic.Pointer[serverRun]
	serverRuns int
	dir        string // of the data now

	// equipServer adds dependencies to each new server, and onStart is called once it runs. Both may be nil.
	equipServer   func(*serverRun, *registry.Deps)
	externalHosts outside.Hosts
	onStart       func(*serverRun)

	nodes     []*node
	operators []*operator
	watchers  []*watcher
	boards    []*board

	ctx   context.Context // of nodes, operators and watchers: the test's, kept because the cluster is the test
	tasks sync.WaitGroup
}

// serverRun is one run of the server.
type serverRun struct {
	*registry.Registry
	store     *store.Store
	hub       *watch.Hub
	fakeFeed  *fakeFeed
	loaded    registry.View // the state on the disk, before any background work
	listening time.Time
	dead      chan struct{} // closed when it was killed: it answers nobody, and writes nothing
	ctx       context.Context
	cancel    context.CancelFunc
	ended     chan error
}

func newCluster(t *testing.T, seed uint64, verbose bool) *cluster {
	sqlitetest.AwaitInterrupts(t)
	c := &cluster{
		trace: &trace{began: time.Now(), all: verbose}, seed: seed, plan: planOf(seed), root: t.TempDir(), heartbeats: newHeartbeats(),
	}
	level := slog.LevelWarn
	if verbose {
		level = slog.LevelInfo
	}
	c.logger = slog.New(slog.NewTextHandler(c.trace, &slog.HandlerOptions{Level: level, ReplaceAttr: untimed}))
	c.diskFaults = c.newDiskFaults()
	c.changeLog = newChangeLog(c)
	c.note("seed %d: %+v", seed, c.plan)
	return c
}

func untimed(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// background runs something that the end of the simulation waits for.
func (c *cluster) background(do func()) { c.tasks.Go(do) }

func (c *cluster) now() time.Time { return time.Now().Add(time.Duration(c.wall.Load())) }

// start starts the server on what the disk has.
func (c *cluster) start() {
	if c.serverRuns++; c.dir == "" {
		c.dir = filepath.Join(c.root, "data-1")
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &serverRun{fakeFeed: &fakeFeed{}, dead: make(chan struct{}), ctx: ctx, cancel: cancel, ended: make(chan error, 1)}
	var err error
	l.store, err = store.Open(ctx, store.Options{Dir: c.dir, Fault: func(p store.Point) error { return c.diskFaults.inject(l, p) }})
	if err != nil {
		panic(fmt.Sprintf("open the store: %v", err))
	}
	c.changeLog.read(l)
	c.changeLog.verifyContinuity(l)
	l.hub = watch.New(l.store, c.plan.hub())
	opts := c.plan.registry(c.now)
	opts.Probe = func(context.Context) error {
		if c.portClosed.Load() {
			return errors.New("connection refused")
		}
		return nil
	}
	logger := c.logger.With("server", c.serverRuns)
	deps := registry.Deps{Store: disk{l.store, c, l}, History: l.store, Hub: l.hub, Agents: c, Logger: logger, Feed: l.fakeFeed}
	deps.NewChecker = externalcheck.Network(c.externalHosts.Dial).NewChecker
	if c.equipServer != nil {
		c.equipServer(l, &deps)
	}
	l.Registry, err = registry.Open(ctx, deps, opts)
	if err != nil {
		panic(fmt.Sprintf("open the registry: %v", err))
	}
	l.loaded = l.View()
	l.listening = time.Now()
	c.heartbeats.begin()
	l.Heartbeats.Listening()
	go func() { l.ended <- l.Run(ctx) }()
	c.serverRun.Store(l)
	c.note("server %d runs from revision %d", c.serverRuns, l.Insight.ServerInfo().Revision)
	if c.onStart != nil {
		c.onStart(l)
	}
}

// stop ends the server as a signal would.
func (c *cluster) stop() {
	if l := c.serverRun.Swap(nil); l != nil {
		c.note("server stops")
		c.changeLog.read(l)
		if err := c.end(l); err != nil {
			c.fault("the server ended with %v", err)
		}
	}
}

// kill ends the server at once. What the disk has at this instant is all that
// the next one gets: the files are copied before anybody can tidy them up, and put back.
func (c *cluster) kill() {
	l := c.serverRun.Swap(nil)
	if l == nil {
		return
	}
	synctest.Wait() // nobody is inside of SQLite; someone may sleep between two steps of a commit
	c.note("server is killed")
	c.changeLog.read(l)
	kept := filepath.Join(c.root, fmt.Sprintf("killed-%d", c.serverRuns))
	if err := copyData(kept, c.dir); err != nil {
		panic(err)
	}
	close(l.dead)
	_ = c.end(l) // whatever it says, it is dead
	index := filepath.Join(c.dir, store.FileName+"-shm")
	if err := errors.Join(os.RemoveAll(index), copyData(c.dir, kept), os.RemoveAll(kept)); err != nil {
		panic(err)
	}
}

func (c *cluster) end(l *serverRun) error {
	c.heartbeats.end()
	l.cancel()
	err := <-l.ended
	c.judgeLastCommit()
	return errors.Join(err, l.store.Close())
}

// copyData copies the database with its write-ahead log, and the lock file. The index beside them is
// made anew, as after the end of the machine. The files that are there stay the same files.
func copyData(to, from string) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	for _, name := range []string{store.FileName, store.FileName + "-wal", "muster.lock"} {
		err := copyFile(filepath.Join(to, name), filepath.Join(from, name))
		if errors.Is(err, os.ErrNotExist) {
			err = os.RemoveAll(filepath.Join(to, name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func copyFile(to, from string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// Nudge carries a nudge to whoever is at the address.
func (c *cluster) Nudge(ctx context.Context, n state.Nudge) error {
	node := c.nodeAt(n.Addr)
	if node == nil {
		return unreachable("no such address")
	}
	f := node.link.delivery("nudge")
	if !sleep(ctx, min(f.there, nudgeTimeout)) || f.there > nudgeTimeout || f.lost || !node.link.bothWays() {
		return unreachable("the nudge got lost")
	}
	if f.twice {
		c.background(func() {
			time.Sleep(f.again)
			_, _ = node.post(n)
		})
	}
	code, err := node.post(n)
	if err == nil && code >= 300 {
		err = fmt.Errorf("the agent answered %d", code)
	}
	return err
}

// Identify asks who is at the address.
func (c *cluster) Identify(_ context.Context, at *model.Node) (model.NodeUID, int64, error) {
	node := c.nodeAt(at.Addr)
	if node == nil || !node.link.bothWays() {
		return "", 0, unreachable("nobody answers at " + at.Addr)
	}
	return node.identity()
}

func (l *link) bothWays() bool {
	to, from := l.open()
	return to && from
}

func (c *cluster) nodeAt(addr string) *node {
	for _, n := range c.nodes {
		if n.at() == addr {
			return n
		}
	}
	return nil
}

// sleep waits for d and reports whether ctx goes on.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return ctx.Err() == nil
}

// reportFaults reports the verdict to the test.
func (c *cluster) reportFaults(t *testing.T) {
	faults := c.failed()
	if len(faults) > 0 {
		t.Errorf("seed %d:\n%s", c.seed, strings.Join(faults, "\n"))
	}
	if len(faults) > 0 || flagged[bool](flagLog) {
		t.Logf("the log of seed %d:\n%s", c.seed, c.trace)
	}
}

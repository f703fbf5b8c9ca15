package quorum

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/muster-cloud/muster/internal/image/scrub"
	"github.com/muster-cloud/muster/model"
)

// DefaultTimeout is the default of Options.Timeout, and raft's own.
const DefaultTimeout = time.Second

const (
	dialTimeout = 3 * time.Second
	retryPause  = 500 * time.Millisecond
	// keptEntries is the length of the log after it was compacted. A server that misses more copies a database.
	keptEntries = 10_000
)

// Database is the state of a server: a store.Store.
type Database interface {
	Format() int64
	Applied() uint64
	Apply(ctx context.Context, index uint64, entry []byte) (taken bool, err error)
	Snapshot(ctx context.Context, path string) error
	Install(ctx context.Context, path string) error
	Checksum(ctx context.Context) (index, sum uint64, err error)
}

// Options are the settings of a Group. All are required, except where a comment says otherwise.
type Options struct {
	DataDir  string
	Database Database        // nil: the member only votes
	Folders  []*scrub.Folder // every server needs their files
	Version  string
	Settings map[string]string     // by flag; they should be the same on all servers
	Hosts    []string              // the names under which clients reach this server
	Timeout  time.Duration         // without the leader, after which a member starts an election
	Disk     func() error          // returns an error while the disk is full
	Free     func() (int64, error) // returns the free space of the disk, in bytes
	Reserve  int64                 // bytes that copies of files leave free
	Now      func() time.Time
	Logger   *slog.Logger
	// Needs returns the objects in Folders that the database uses, or nil if this server does not know them.
	Needs       func() scrub.Needs
	MirrorEvery time.Duration // at which the members compare their files with the leader's
	// KeptEntries replaces keptEntries unless it is 0.
	KeptEntries uint64
	// Dial connects to another member. The default is TCP.
	Dial DialFunc
}

// DialFunc opens a connection, like net.Dialer.DialContext.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Group is one server's part of several. Its methods are safe for concurrent use.
type Group struct {
	Options
	self    Member // without its keys
	run     string // random; it tells this start of the member from others
	config  *tls.Config
	keys    atomic.Pointer[credentials]
	streams *streams
	store   *logStore
	log     *raft.LogCache
	raft    *raft.Raft
	started chan struct{} // closed when raft is set

	life    context.Context // ends at Close, or with the reason why the server must stop
	end     context.CancelCauseFunc
	running sync.WaitGroup
	leaving sync.Once

	progress   progress
	checksums  atomic.Pointer[[]checksum]
	stalled    atomic.Bool // a write to the disk hangs
	lacksSpace atomic.Bool // a file of another member does not fit
	changed    signal      // at each change of the leader, of its lease or of the members
	leadership atomic.Pointer[Leadership]
	contact    atomic.Pointer[contact]
	followed   atomic.Pointer[ID] // the last leader other than this member
	changing   sync.Mutex         // held while the members are changed
	copying    sync.Mutex         // held while files are copied to this server

	keySerial    uint64     // of the last keyOrder that this member has issued; guarded by changing
	saving       sync.Mutex // held while the membership is stored
	lastKeyOrder keyOrder   // guarded by saving

	mu      sync.Mutex
	reports map[ID]*report
}

// Found makes a single server the first member, and waits until it leads.
func Found(ctx context.Context, self Peer, cluster string, o Options) (*Group, *Leadership, error) {
	if err := os.RemoveAll(filepath.Join(o.DataDir, Dir)); err != nil { // of an attempt that failed
		return nil, nil, err
	}
	self.Votes = true
	m := &Member{Peer: self, Cluster: cluster, Keys: Keys{Key: newKey()}, Peers: []Peer{self}, Founder: true}
	if err := m.Begin(o.DataDir); err != nil {
		return nil, nil, err
	}
	g, err := Open(m, o)
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(filepath.Join(o.DataDir, Dir)))
	}
	r, err := g.Lead(ctx)
	if err != nil {
		return nil, nil, errors.Join(err, g.Close(), os.RemoveAll(filepath.Join(o.DataDir, Dir)))
	}
	return g, r, nil
}

// Open starts the part of a member. Its server must serve Handler with TLS, and call Close.
func Open(m *Member, o Options) (_ *Group, err error) {
	g := &Group{Options: o, self: *m, reports: map[ID]*report{}, started: make(chan struct{})}
	g.run = rand.Text()
	g.self.Keys = Keys{}
	if err := g.openTLS(m.Keys); err != nil {
		return nil, err
	}
	if g.store, err = openLog(g.path(logFile)); err != nil {
		return nil, fmt.Errorf("open the replicated log %s: %w; %s", g.path(logFile), err, joinAgain)
	}
	if err := g.store.checkOwner(m.ID); err != nil {
		return nil, errors.Join(model.Errorf(model.Conflict, "%s %w; %s. If the others are lost, run muster server "+
			"recover on one with data", g.path(logFile), err, joinAgain), g.store.close())
	}
	g.removeCopies()
	g.streams = newStreams(m.Peer, g.config, g.keys.Load().transport.DialContext, g.memberAt)
	g.life, g.end = context.WithCancelCause(context.Background())
	g.contact.Store(newContact(g.life, Peer{}))
	if g.Database != nil {
		g.progress.applied.Store(g.Database.Applied())
	}
	leading := make(chan bool, 16)
	if err := g.start(leading); err != nil {
		_ = g.streams.Close()
		return nil, errors.Join(fmt.Errorf("read the replicated log in %s: %w", g.path(), err), g.store.close())
	}
	g.running.Go(func() { g.observe(leading) })
	g.running.Go(g.pollMembers)
	if g.Database != nil {
		g.running.Go(g.applyLog)
		g.running.Go(g.sumState)
	}
	return g, nil
}

func (g *Group) path(name ...string) string {
	return filepath.Join(append([]string{g.DataDir, Dir}, name...)...)
}

func (g *Group) start(leading chan<- bool) (err error) {
	c := raft.DefaultConfig()
	c.LocalID, c.NotifyCh, c.ShutdownOnRemove = raft.ServerID(g.self.ID), leading, false
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = g.Timeout, g.Timeout, g.Timeout
	c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = keptEntries, keptEntries/4, 15*g.Timeout
	if g.KeptEntries > 0 {
		c.TrailingLogs, c.SnapshotThreshold, c.SnapshotInterval = g.KeptEntries, g.KeptEntries, g.Timeout
	}
	c.Logger = hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: debugLog{g.Logger}, DisableTime: true})
	if g.log, err = raft.NewLogCache(256, g.store); err != nil {
		return err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(g.path(), 2, c.Logger)
	if err != nil {
		return err
	}
	transport := newRaftTransport(g.streams, g.Timeout, c.Logger)
	if g.raft, err = raft.NewRaft(c, counter{g}, g.log, g.store, snapshots, transport); err != nil {
		return errors.Join(err, transport.Close())
	}
	close(g.started)
	return nil
}

// debugLog passes raft's lines to the debug log. It repeats them for as long as a member is away.
type debugLog struct{ *slog.Logger }

func (l debugLog) Write(line []byte) (int, error) {
	l.Debug("raft: " + strings.TrimSpace(string(line)))
	return len(line), nil
}

// Self returns this member.
func (g *Group) Self() Member {
	m := g.self
	m.Keys = g.keys.Load().Keys
	return m
}

// Term returns raft's term, as far as this member knows.
func (g *Group) Term() uint64 { return g.raft.CurrentTerm() }

// TLS returns the configuration for connections that request ServerName.
func (g *Group) TLS() *tls.Config { return g.config }

// Transport returns the transport for requests to other members.
func (g *Group) Transport() http.RoundTripper { return currentTransport{g} }

// Ended returns a context that ends when the server must stop. Its cause is the reason.
func (g *Group) Ended() context.Context { return g.life }

// Peers returns all members, as far as this one knows them.
func (g *Group) Peers() []Peer {
	if peers := peersOf(g.raft.GetConfiguration().Configuration()); len(peers) > 0 {
		return peers
	}
	return g.self.Peers
}

// memberAt returns the member that has an address.
func (g *Group) memberAt(address string) ID {
	<-g.started
	for _, p := range g.Peers() {
		if p.Address == address {
			return p.ID
		}
	}
	return ""
}

// Close stops this member. It remains one of the group.
func (g *Group) Close() error {
	g.end(nil)
	close(g.store.closing)
	stopped := g.raft.Shutdown()
	_ = g.streams.Close() // raft would wait for calls to members that do not answer
	err := stopped.Error()
	g.running.Wait()
	g.keys.Load().transport.CloseIdleConnections()
	return errors.Join(err, g.store.close())
}

package quorum

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/image/scrub"
	"github.com/muster-cloud/muster/model"
)

// entryList is a Database in memory. The tests of package server use SQLite.
type entryList struct {
	mu       sync.Mutex
	Index    uint64
	Entries  []string
	upgrades atomic.Int64
}

func (l *entryList) Format() int64 { return 1 + l.upgrades.Load() }

func (l *entryList) Applied() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Index
}

func (l *entryList) Apply(_ context.Context, index uint64, entry []byte) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Index, l.Entries = index, append(l.Entries, string(entry))
	return true, nil
}

func (l *entryList) Snapshot(_ context.Context, path string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	text, err := json.Marshal(l)
	return errors.Join(err, os.WriteFile(path, text, 0o600))
}

func (l *entryList) Install(_ context.Context, path string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	text, err := os.ReadFile(path)
	return errors.Join(err, json.Unmarshal(text, l))
}

// virtualMember is a member on a network in memory. It is its own listener.
type virtualMember struct {
	*Group
	data       entryList
	silent     atomic.Bool  // all that it sends or should receive is lost
	firewalled atomic.Bool  // it refuses new connections
	full       atomic.Bool  // its disk has room for 1000 bytes beside the reserve
	bandwidth  atomic.Int64 // of each of its connections, in bytes a second; 0: unlimited
	requests   sync.Map     // of *atomic.Int64, by path
	leads      atomic.Pointer[Leadership]
	accepted   chan net.Conn
	closed     chan struct{}
	stop       func()
}

func (m *virtualMember) Addr() net.Addr { return address("memory") }
func (m *virtualMember) Close() error   { close(m.closed); return nil }

func (m *virtualMember) Accept() (net.Conn, error) {
	select {
	case conn := <-m.accepted:
		return conn, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

// virtualCluster runs members with the default timeouts, inside synctest.Test.
type virtualCluster struct {
	t       *testing.T
	mu      sync.Mutex // held to change members, and to read it outside the test's goroutine
	members map[string]*virtualMember
	written []string
	// versions has the version with which each member starts; default: 0.11.0.
	versions map[string]string
}

func newVirtualCluster(t *testing.T, names ...string) *virtualCluster {
	c := &virtualCluster{t: t, members: map[string]*virtualMember{}, versions: map[string]string{}}
	for _, name := range names {
		c.members[name] = &virtualMember{accepted: make(chan net.Conn), closed: make(chan struct{})}
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // calls that are under way time out
	first := Peer{ID: NewID(names[0], false), Address: names[0] + ":1", Votes: true}
	c.start(&Member{Peer: first, Keys: Keys{Key: newKey()}, Peers: []Peer{first}, Founder: true})
	c.write("first")
	for _, name := range names[1:] {
		c.start(c.add(name))
	}
	c.await("all are current and vote", func() bool {
		return !slices.ContainsFunc(c.leader().leads.Load().Servers(), func(s *model.Server) bool {
			return !s.Votes || s.Status != model.ServerCurrent
		})
	})
	return c
}

func (c *virtualCluster) check(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *virtualCluster) add(name string) *Member {
	added, err := c.leader().Add(Peer{ID: NewID(name, false), Address: name + ":1"})
	c.check(err)
	return added
}

func (c *virtualCluster) start(self *Member) {
	dir := c.t.TempDir()
	c.check(self.Begin(dir))
	c.open(self, dir)
}

// replace puts a member that has not started in the place of a stopped one.
func (c *virtualCluster) replace(name string) *virtualMember {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members[name] = &virtualMember{accepted: make(chan net.Conn), closed: make(chan struct{})}
	return c.members[name]
}

// restart starts a stopped member with its data.
func (c *virtualCluster) restart(name string) *virtualMember {
	before := c.members[name]
	m := c.replace(name)
	m.firewalled.Store(before.firewalled.Load())
	m.data.Index, m.data.Entries = before.data.Index, before.data.Entries
	self, err := Load(before.DataDir)
	c.check(err)
	c.open(self, before.DataDir)
	return m
}

func (m *virtualMember) served(path string) *atomic.Int64 {
	count, _ := m.requests.LoadOrStore(path, new(atomic.Int64))
	return count.(*atomic.Int64)
}

func (c *virtualCluster) open(self *Member, dir string) {
	m := c.members[self.ID.Name()]
	var err error
	m.Group, err = Open(self, Options{
		DataDir: dir, Database: &m.data, Timeout: DefaultTimeout, Now: time.Now, MirrorEvery: time.Hour,
		Version: cmp.Or(c.versions[self.ID.Name()], "0.11.0"),
		Logger:  slog.New(slog.DiscardHandler),
		Disk:    func() error { return nil },
		Free:    func() (int64, error) { return map[bool]int64{true: 2000, false: 1 << 30}[m.full.Load()], nil },
		Reserve: 1000,
		Folders: []*scrub.Folder{{
			Dir: dir + "/images", Partial: ".part-",
			Edit:   func(edit func() error) error { return edit() },
			Verify: func(string, io.Reader) error { return nil },
		}},
		Needs: func() scrub.Needs { return nil },
		Dial:  func(ctx context.Context, _, to string) (net.Conn, error) { return c.dial(ctx, m, to) },
	})
	c.check(err)
	calls := m.Handler()
	counting := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.served(r.URL.Path).Add(1)
		calls.ServeHTTP(w, r)
	})
	var served sync.Map // has the connections that web.Close will close
	web := &http.Server{Handler: counting, ErrorLog: log.New(io.Discard, "", 0)}
	web.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateHijacked || state == http.StateClosed {
			served.Delete(conn)
			return
		}
		served.Store(conn, nil)
	}
	life, end := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = web.Serve(tls.NewListener(m, m.TLS())) })
	running.Go(func() {
		for r, err := m.Lead(life); err == nil; r, err = m.Lead(life) {
			m.leads.Store(r)
			select {
			case <-r.Done():
			case <-life.Done():
			}
		}
	})
	m.stop = sync.OnceFunc(func() {
		end()
		// Close holds a mutex while it writes the last alert of TLS. On a slow link, that write would wait for virtual
		// time, which stands still while another goroutine waits for the mutex.
		for conn := range served.Range {
			_ = conn.(*tls.Conn).NetConn().Close()
		}
		_ = web.Close()
		running.Wait()
		c.check(m.Group.Close())
	})
	c.t.Cleanup(m.stop)
}

func (c *virtualCluster) dial(ctx context.Context, from *virtualMember, address string) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(address)
	c.mu.Lock()
	to := c.members[name]
	c.mu.Unlock()
	if to == nil || to.firewalled.Load() {
		return nil, errors.New("no such host")
	}
	caller, near := net.Pipe()
	far, callee := net.Pipe()
	select {
	case to.accepted <- callee:
	case <-to.closed:
		return nil, errors.New("connection refused")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	lost := func() bool { return from.silent.Load() || to.silent.Load() }
	bandwidth := func() int64 { return cmp.Or(from.bandwidth.Load(), to.bandwidth.Load()) }
	go relay(far, near, lost, bandwidth)
	go relay(near, far, lost, bandwidth)
	return caller, nil
}

// relay copies through a buffer, as a socket does. A blocked write would hold a mutex of TLS, and stop virtual time.
func relay(to, from net.Conn, lost func() bool, bandwidth func() int64) {
	buffer := make(chan []byte, 256)
	defer close(buffer)
	go func() {
		defer to.Close()
		for packet := range buffer {
			_, _ = to.Write(packet)
		}
	}()
	for packet := make([]byte, 4096); ; {
		n, err := from.Read(packet)
		if err != nil {
			return
		}
		if limit := bandwidth(); limit > 0 {
			time.Sleep(time.Duration(n) * time.Second / time.Duration(limit))
		}
		if !lost() {
			buffer <- slices.Clone(packet[:n])
		}
	}
}

func (c *virtualCluster) await(what string, holds func() bool) {
	c.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatal("never: " + what)
		}
	}
}

// leaseHolder returns the member that may answer clients, or nil. There must never be two.
func (c *virtualCluster) leaseHolder() (holder *virtualMember) {
	for _, m := range c.members {
		if r := m.leads.Load(); r != nil && r.Holds() {
			if holder = cmp.Or(holder, m); holder != m {
				c.t.Fatalf("%s and %s both lead", holder.self.ID, m.self.ID)
			}
		}
	}
	return holder
}

// leader waits for a leader that is not silent.
func (c *virtualCluster) leader() (m *virtualMember) {
	c.t.Helper()
	c.await("a member leads", func() bool { m = c.leaseHolder(); return m != nil && !m.silent.Load() })
	return m
}

// write appends an entry, and checks that the leader has all earlier ones.
func (c *virtualCluster) write(entry string) {
	c.t.Helper()
	m := c.leader()
	c.check(m.Append(c.t.Context(), []byte(entry)))
	c.written = append(c.written, entry)
	m.data.mu.Lock()
	defer m.data.mu.Unlock()
	if !slices.Equal(m.data.Entries, c.written) {
		c.t.Fatalf("the leader has %q, want %q", m.data.Entries, c.written)
	}
}

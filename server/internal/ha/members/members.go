// Package members is the leader's view of all servers during a term: it lists and removes servers, finds the risks to
// their availability, and tells clients their addresses. It also works for a single server.
package members

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/net/cors"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/feedcluster"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// The leadership wanders if it changes so many times within wanderingWithin.
const wandering, wanderingWithin = 4, 5 * time.Minute

// Options connect Members with a term. All fields are required.
type Options struct {
	Membership *ha.Membership
	// Name, Address and Version describe this server while it is the only one.
	Name, Address, Version string

	HasFeedPort    func() bool             // reports whether other programs can connect to the built-in NATS server
	StorageFailure func() error            // returns why this server cannot store changes, or nil
	RecentTerms    func(time.Duration) int // counts the terms that have begun within a time
	Announce       func(payload []byte)    // sends JSON to the connected clients
}

// Members implements registry.Servers for a term. Its methods are safe for concurrent use.
type Members struct {
	options    Options
	leadership atomic.Pointer[quorum.Leadership] // nil: the server is the only one
	seen       atomic.Pointer[snapshot]          // nil: the same
	mover      atomic.Pointer[feedcluster.Mover] // nil: the same, or the built-in NATS server has no port
	unshared   atomic.Pointer[[]string]          // the servers that cannot read the leader's backups
}

// New returns the members of a single server, until SetLeadership is called.
func New(o Options) *Members { return &Members{options: o} }

// Leadership returns nil if the server is the only one.
func (m *Members) Leadership() *quorum.Leadership { return m.leadership.Load() }

// SetLeadership makes this server the leader of several.
func (m *Members) SetLeadership(r *quorum.Leadership) { m.leadership.Store(r) }

// SetFeedMover names the mover that takes the feed off a server before that is removed.
func (m *Members) SetFeedMover(mover *feedcluster.Mover) { m.mover.Store(mover) }

// SetBackupProblems records why servers cannot use the backup destinations, by the name of the server.
func (m *Members) SetBackupProblems(problems map[string][]string) {
	m.leadership.Load().SetProblems(problems)
	// The leader's own problem is that it cannot use the place at all.
	isSelf := func(name string) bool { return name == m.options.Membership.Group().Self().ID.Name() }
	m.unshared.Store(new(slices.DeleteFunc(slices.Collect(maps.Keys(problems)), isSelf)))
}

// snapshot is the last look at the servers.
type snapshot struct {
	addresses []string        // of the servers that answer clients
	header    string          // the same, for model.ServersHeader
	hosts     map[string]bool // of all servers, without loopback
	risks     string
	since     time.Time
}

// List returns all servers.
func (m *Members) List() []*model.Server {
	if r := m.leadership.Load(); r != nil {
		servers, unshared := r.Servers(), m.unshared.Load()
		for _, s := range servers {
			s.LacksBackups = unshared != nil && slices.Contains(*unshared, s.Name)
		}
		return servers
	}
	o := m.options
	return []*model.Server{{
		Name: o.Name, Address: o.Address, Role: model.ServerLeader, Status: model.ServerCurrent,
		Votes: true, Version: o.Version, LastContact: new(time.Now().UTC().Truncate(time.Second)), Problems: []string{},
	}}
}

// Risks returns what endangers the availability of the servers, and since when; empty: nothing.
func (m *Members) Risks() (string, time.Time) {
	if seen := m.seen.Load(); seen != nil {
		return seen.risks, seen.since
	}
	return "", time.Time{}
}

// Leads reports whether no other server can have taken over.
func (m *Members) Leads() bool {
	r := m.leadership.Load()
	return r == nil || r.Holds()
}

// AwaitLease returns nil as soon as no other server can have taken over. A leader that wakes up must not publish its
// old entries.
func (m *Members) AwaitLease(ctx context.Context) error {
	if m.Leads() {
		return nil
	}
	if m.options.Membership.Await(ctx) {
		m.options.Membership.Group().Await(ctx, m.Leads)
	}
	return ctx.Err()
}

// Remove takes a server out of the cluster. It calls before first, and removes nothing if that fails.
func (m *Members) Remove(name string, before func() error) error {
	r := m.leadership.Load()
	switch {
	case r != nil:
		done := func() {}
		defer func() { done() }()
		return r.Remove(name, func() (err error) {
			if mover := m.mover.Load(); mover != nil {
				done, err = mover.Vacate(name)
			} else if m.options.HasFeedPort() {
				err = model.Errorf(model.Unavailable, "this server has only just taken over: try again")
			}
			if err != nil {
				return err
			}
			return before()
		})
	case name == m.options.Name:
		return model.Errorf(model.Conflict, "%s is the only server: let another join first", name)
	}
	return model.Errorf(model.NotFound, "there is no server %.80q: see muster server list", name)
}

// Yield hands the leadership over, so that the others need not wait for their timeout.
func (m *Members) Yield() {
	if r := m.leadership.Load(); r != nil {
		r.Yield()
	}
}

// ReplicateFiles returns once the files of images and uploads are on another server too.
func (m *Members) ReplicateFiles(ctx context.Context) error {
	if r := m.leadership.Load(); r != nil {
		return r.ReplicateFiles(ctx)
	}
	return nil
}

// AwaitFiles waits until a new leader has the files of the other servers.
func (m *Members) AwaitFiles(ctx context.Context) {
	if r := m.leadership.Load(); r != nil {
		r.AwaitFiles(ctx)
	}
}

// Watch looks at the servers until ctx ends, and tells clients their addresses.
func (m *Members) Watch(ctx context.Context) error {
	if !m.options.Membership.Await(ctx) {
		return nil
	}
	for m.Refresh(); delay.Sleep(ctx, ha.LookEvery); {
		m.Refresh()
	}
	return nil
}

// Refresh looks at the servers once. The server must be one of several.
func (m *Members) Refresh() {
	m.leadership.Load().SetFailure(m.options.StorageFailure())
	before := cmp.Or(m.seen.Load(), &snapshot{})
	now := m.look(before)
	if m.seen.Store(now); now.header != before.header {
		payload, _ := json.Marshal(map[string]any{"servers": now.addresses}) // only texts
		m.options.Announce(payload)
	}
}

func (m *Members) look(before *snapshot) *snapshot {
	g := m.options.Membership.Group()
	risks := m.leadership.Load().Risks()
	if mover := m.mover.Load(); mover != nil {
		risks = append(risks, mover.Risks()...)
	}
	if m.options.RecentTerms(wanderingWithin) > wandering {
		risks = append(risks, fmt.Sprintf("the leader has changed at least %d times within %.0f minutes, and only a "+
			"leader that stays notices silent nodes: unless you have restarted servers, disks or network may be "+
			"slow; then raise --election-timeout",
			wandering, wanderingWithin.Minutes()))
	}
	now := &snapshot{hosts: map[string]bool{}, risks: strings.Join(risks, "; and "), since: before.since}
	if before.risks == "" {
		now.since = time.Now()
	}
	for _, p := range g.Peers() {
		if !p.ID.VoteOnly() {
			now.addresses = append(now.addresses, p.Address)
		}
	}
	slices.Sort(now.addresses)
	now.header = strings.Join(now.addresses, ",")
	maps.Copy(now.hosts, before.hosts) // the console of a lost server can remove it, and continue
	for _, address := range now.addresses {
		now.hosts[address] = true
	}
	for _, host := range g.AllHosts() {
		now.hosts[host] = true
	}
	return now
}

// Decorate tells a client where the other servers are. It also lets the console of one server call the others: a
// request of such a page is treated like that of a program, which has no rights but those of its key. It returns false
// if it has answered the request.
func (m *Members) Decorate(w http.ResponseWriter, r *http.Request) bool {
	seen, header := m.seen.Load(), w.Header()
	if seen == nil {
		return true
	}
	header.Set(model.ServersHeader, seen.header)
	origin := r.Header.Get("Origin")
	if host, secure := strings.CutPrefix(origin, "https://"); !secure || !seen.hosts[host] && !seen.hosts[host+":443"] {
		return true
	}
	r.Header.Del("Origin")
	r.Header.Del("Sec-Fetch-Site")
	return !cors.AllowOrigin(w, r, origin)
}

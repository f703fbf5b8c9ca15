package server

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

	"github.com/prometheus/client_golang/prometheus"

	"github.com/muster-cloud/muster/internal/net/cors"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/feedcluster"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// membersEvery is the interval at which a term looks at the other servers.
const membersEvery = 250 * time.Millisecond

// The leadership wanders if it changes so many times within wanderingWithin.
const wandering, wanderingWithin = 4, 5 * time.Minute

// members implements registry.Servers for a term.
type members struct {
	t          *leaderTerm
	leadership atomic.Pointer[quorum.Leadership] // nil: the server is the only one
	seen       atomic.Pointer[membersSeen]       // nil: the same
	mover      atomic.Pointer[feedcluster.Mover] // nil: the same, or the built-in NATS server has no port
	unshared   atomic.Pointer[[]string]          // the servers that cannot read the leader's backups
}

// membersSeen is the last look at the servers.
type membersSeen struct {
	addresses []string // of the servers that answer clients
	header    string   // the same, for model.ServersHeader
	hosts     hosts    // of all servers, without loopback
	risks     string
	since     time.Time
}

func (m *members) List() []*model.Server {
	if r := m.leadership.Load(); r != nil {
		servers, unshared := r.Servers(), m.unshared.Load()
		for _, s := range servers {
			s.LacksBackups = unshared != nil && slices.Contains(*unshared, s.Name)
		}
		return servers
	}
	o := m.t.options
	return []*model.Server{{
		Name: o.Several.Name, Address: m.t.Addr().String(), Role: model.ServerLeader, Status: model.ServerCurrent,
		Votes: true, Version: o.Version, LastContact: new(time.Now().UTC().Truncate(time.Second)), Problems: []string{},
	}}
}

func (m *members) Risks() (string, time.Time) {
	if seen := m.seen.Load(); seen != nil {
		return seen.risks, seen.since
	}
	return "", time.Time{}
}

func (m *members) Leads() bool {
	r := m.leadership.Load()
	return r == nil || r.Holds()
}

// awaitLease returns nil as soon as no other server can have taken over. A leader that wakes up must not publish its
// old entries.
func (m *members) awaitLease(ctx context.Context) error {
	if m.Leads() {
		return nil
	}
	if m.t.awaitGroup(ctx) {
		m.t.group.Load().Await(ctx, m.Leads)
	}
	return ctx.Err()
}

func (m *members) Remove(name string, before func() error) error {
	r := m.leadership.Load()
	switch {
	case r != nil:
		done := func() {}
		defer func() { done() }()
		return r.Remove(name, func() (err error) {
			if mover := m.mover.Load(); mover != nil {
				done, err = mover.Vacate(name)
			} else if m.t.feedHost.Listens() {
				err = model.Errorf(model.Unavailable, "this server has only just taken over: try again")
			}
			if err != nil {
				return err
			}
			return before()
		})
	case name == m.t.options.Several.Name:
		return model.Errorf(model.Conflict, "%s is the only server: let another join first", name)
	}
	return model.Errorf(model.NotFound, "there is no server %.80q: see muster server list", name)
}

// yield hands the leadership over, so that the others need not wait for their timeout.
func (m *members) yield() {
	if r := m.leadership.Load(); r != nil {
		r.Yield()
	}
}

// replicateFiles returns once the files of images and uploads are on another server too.
func (m *members) replicateFiles(ctx context.Context) error {
	if r := m.leadership.Load(); r != nil {
		return r.ReplicateFiles(ctx)
	}
	return nil
}

// awaitFiles waits until a new leader has the files of the other servers.
func (m *members) awaitFiles(ctx context.Context) {
	if r := m.leadership.Load(); r != nil {
		r.AwaitFiles(ctx)
	}
}

// watch looks at the servers until ctx ends, and tells clients their addresses.
func (m *members) watch(ctx context.Context) error {
	if !m.t.awaitGroup(ctx) {
		return nil
	}
	for m.refresh(); delay.Sleep(ctx, membersEvery); {
		m.refresh()
	}
	return nil
}

func (m *members) refresh() {
	m.leadership.Load().SetFailure(m.t.registry.Insight.StorageFailure())
	before := cmp.Or(m.seen.Load(), &membersSeen{})
	now := m.look(before)
	if m.seen.Store(now); now.header != before.header {
		payload, _ := json.Marshal(map[string]any{"servers": now.addresses}) // only texts
		m.t.transport.Announce(payload)
	}
}

func (m *members) look(before *membersSeen) *membersSeen {
	g := m.t.group.Load()
	risks := m.leadership.Load().Risks()
	if mover := m.mover.Load(); mover != nil {
		risks = append(risks, mover.Risks()...)
	}
	if m.t != m.t.first && m.t.registry.StartsWithin(wanderingWithin) > wandering {
		risks = append(risks, fmt.Sprintf("the leader has changed at least %d times within %.0f minutes, and only a "+
			"leader that stays notices silent nodes: unless you have restarted servers, disks or network may be "+
			"slow; then raise --election-timeout",
			wandering, wanderingWithin.Minutes()))
	}
	now := &membersSeen{hosts: hosts{}, risks: strings.Join(risks, "; and "), since: before.since}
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

// decorate tells a client where the other servers are. It also lets the console of one server call the others: a
// request of such a page is treated like that of a program, which has no rights but those of its key. It returns false
// if it has answered the request.
func (m *members) decorate(w http.ResponseWriter, r *http.Request) bool {
	seen, header := m.seen.Load(), w.Header()
	m.t.nameReplaced(header)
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

func (m *members) metrics() []metric {
	byServer := func(name, help string, holds func(*model.Server) bool) metric {
		return metric{name: name, help: help, kind: prometheus.GaugeValue, label: "server", read: func(e emit) {
			for _, s := range m.List() {
				e(map[bool]float64{true: 1}[holds(s)], s.Name)
			}
		}}
	}
	return []metric{
		byServer("muster_servers_current", "1 for each server that answers and has all changes, otherwise 0.",
			func(s *model.Server) bool { return s.Status == model.ServerCurrent }),
		byServer("muster_servers_leader", "1 for the leader, 0 for the other servers.",
			func(s *model.Server) bool { return s.Role == model.ServerLeader }),
		byServer("muster_servers_voting", "1 for each server that votes, otherwise 0.",
			func(s *model.Server) bool { return s.Votes }),
	}
}

package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/internal/net/tcplimit"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/datadir"
	"github.com/muster-cloud/muster/server/internal/encryption"
	"github.com/muster-cloud/muster/server/internal/feedcluster"
	"github.com/muster-cloud/muster/server/internal/ha/dnsrelay"
	"github.com/muster-cloud/muster/server/internal/ha/join"
	"github.com/muster-cloud/muster/server/internal/ha/members"
	"github.com/muster-cloud/muster/server/internal/ha/sharedtargets"
	"github.com/muster-cloud/muster/server/internal/httpguard"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
	"github.com/muster-cloud/muster/server/store"
)

// authorityEvery is the interval at which a follower looks for a new certificate authority while its database changes.
// A join token that was created after a rotation trusts only the new one.
const authorityEvery = 50 * time.Millisecond

// groupOptions returns the settings of this server as one of several.
func (s *Server) groupOptions() quorum.Options {
	o := s.options
	g := quorum.Options{
		DataDir: o.DataDir, Version: o.Version, Settings: o.shared(), Timeout: o.Several.ElectionTimeout,
		Disk: func() error { return datadir.CheckWritable(o.DataDir) }, Now: o.Now, Logger: s.log,
		KeptEntries: o.Several.keptEntries,
		Free: func() (int64, error) {
			disk, err := diskreserve.Measure(o.DataDir)
			return disk.Free, err
		},
		Reserve: max(o.ImageReserve, diskreserve.CommitMargin),
	}
	if s.store == nil {
		return g
	}
	g.Database = s.store
	g.Folders = s.storage.Folders
	g.Needs = s.neededFiles
	g.MirrorEvery = s.filesEvery()
	for _, name := range o.hostNames() {
		if !loopback.IsHost(name) {
			g.Hosts = append(g.Hosts, net.JoinHostPort(httpguard.HostOf(name), s.port()))
		}
	}
	return g
}

// WatchOthers calls changed with HOST:PORT of the other servers that answer clients, at once and after each change,
// until ctx ends.
func (s *Server) WatchOthers(ctx context.Context, changed func(addresses []string)) {
	s.membership.WatchOthers(ctx, changed)
}

func (s *Server) port() string {
	_, port, _ := net.SplitHostPort(s.Addr().String())
	return port
}

// openMember opens one of several servers. joined has what a server gets when it joins, or is nil.
func (s *Server) openMember(ctx context.Context, m *quorum.Member, joined *join.Answer) error {
	o := s.options
	if m.Removed {
		return m.RemovedError(o.DataDir)
	}
	if err := o.checkSeveral("this server is one of several. It"); err != nil {
		return err
	}
	if at := o.Several.advertised(s.port()); at != "" && at != m.Address {
		return model.InvalidField("advertise", "the other servers know this one as %s; to change that, remove it "+
			"with muster server remove, empty its data directory, and join again", m.Address)
	}
	s.cluster = m.Cluster
	if err := s.openReplica(ctx, m, joined); err != nil {
		return err
	}
	if joined != nil {
		s.groups.Replaced = joined.Replaced
		if err := m.Begin(o.DataDir); err != nil {
			return err
		}
	}
	g, err := quorum.Open(m, s.groupOptions())
	if err != nil {
		return err
	}
	return s.enterGroup(g)
}

// openReplica locks the data directory, and opens the data of a member that has any.
func (s *Server) openReplica(ctx context.Context, m *quorum.Member, joined *join.Answer) (err error) {
	if m.ID.VoteOnly() {
		s.authority = nil
		s.unlock, err = store.Reserve(s.options.DataDir)
		return err
	}
	if err := s.openData(ctx, true); err != nil {
		return err
	}
	if joined != nil {
		if err := s.keepJoined(ctx, joined); err != nil {
			return err
		}
	}
	if err := s.openGivenCertificate(); err != nil {
		return err
	}
	return s.authority.Follow(ctx, m.Cluster)
}

// enterGroup makes the server one of several. After an error it is one too, but has no port for NATS.
func (s *Server) enterGroup(g *quorum.Group) error {
	if s.store != nil {
		s.store.Replicate(g)
		if err := s.groups.SetOwn(s.options.DataDir, g.Self().GroupID()); err != nil {
			s.log.Warn("the group of this server was not recorded", "err", err)
		}
	}
	calls := http.NewServeMux()
	groupCalls := g.Handler()
	calls.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		tcplimit.Set(listener.ConnOf(r), 0) // otherwise a copy over a slow link would look stalled
		groupCalls.ServeHTTP(w, r)
	})
	calls.Handle("POST "+feedcluster.PlanPath, s.feedHost)
	calls.Handle("POST "+sharedtargets.Path, &sharedtargets.Reader{Places: s.options.backupTargets()})
	calls.Handle("POST "+encryption.Path, s.encryptionMember())
	calls.Handle("POST "+dnsrelay.Path, s.dnsRelay().Handler())
	s.peerCalls = calls
	err := s.feedHost.Join(g)
	s.membership.Enter(g)
	return err
}

// runMember leads whenever this server is elected, until ctx ends or the server is removed.
func (s *Server) runMember(ctx context.Context) error {
	g := s.membership.Group()
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.store != nil {
		following.Go(func() { s.followAuthority(ctx, g) })
	}
	if s.options.NewAdminKey && s.store != nil && s.first == nil {
		following.Go(func() { s.fetchAdminKey(ctx, g) })
	}
	for {
		r, err := g.Lead(ctx)
		if ctx.Err() != nil {
			return nil
		} else if err != nil {
			return context.Cause(g.Ended())
		}
		err = s.lead(ctx, r)
		if lost := r.Err() != nil; err != nil && !lost && ctx.Err() == nil {
			s.log.Error("this server was elected, but cannot lead", "err", err)
			r.End()
			delay.Sleep(ctx, s.options.Several.ElectionTimeout)
		} else {
			r.End()
		}
	}
}

// lead runs a term. A take-over is a restart that happens on another machine.
func (s *Server) lead(ctx context.Context, r *quorum.Leadership) error {
	if err := errors.Join(s.store.TakeOver(r), s.authority.Follow(r, s.cluster)); err != nil {
		return err
	}
	if !s.feedHost.Listens() {
		s.feedHost.Suspend() // the term has its own NATS server, in the directory of the first layout
	}
	t, err := s.newTerm(r)
	if err == nil {
		t.follow(r)
		t.members.Refresh()
		s.log.Info("this server leads")
		drain := func(limit context.Context) error { return s.endTerm(ctx, limit, t) }
		err = t.run(ctx, s.membership.Group().Notify, drain)
	}
	return errors.Join(err, t.close())
}

// newMembers returns the term's view of the servers. It uses the registry and the transport only once these exist.
func (t *leaderTerm) newMembers() *members.Members {
	return members.New(members.Options{
		Membership:     t.membership,
		Name:           t.options.Several.Name,
		Address:        t.Addr().String(),
		Version:        t.options.Version,
		HasFeedPort:    t.feedHost.Listens,
		StorageFailure: func() error { return t.registry.Insight.StorageFailure() },
		RecentTerms:    t.countRecentTerms,
		Announce:       func(payload []byte) { t.transport.Announce(payload) },
	})
}

// countRecentTerms returns 0 in the term of a server that has started alone, whose earlier starts were no elections.
func (t *leaderTerm) countRecentTerms(within time.Duration) int {
	if t == t.first {
		return 0
	}
	return t.registry.StartsWithin(within)
}

// followAuthority activates a certificate authority that the leader has stored.
func (s *Server) followAuthority(ctx context.Context, g *quorum.Group) {
	var seen uint64
	for failed := false; delay.Sleep(ctx, authorityEvery); {
		if !failed && !g.AwaitEntryAfter(ctx, seen) {
			return
		}
		seen = s.store.Applied()
		err := s.authority.Follow(ctx, s.cluster)
		if err != nil && !failed && ctx.Err() == nil {
			s.log.Warn("the certificate authority was not read again; retrying", "err", err)
		}
		failed = err != nil
	}
}

// adminKeyPath is the call by which a member with --new-admin-key asks the leader for a key.
const adminKeyPath = quorum.Prefix + "admin-key"

func (t *leaderTerm) serveAdminKey(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != adminKeyPath {
		http.NotFound(w, r)
		return
	}
	text, err := t.registry.Access.RecoverAdminKey(r.Context(), adminKeyName)
	respond.Result(w, text, err)
}

// fetchAdminKey replaces admin.key, as soon as there is a leader.
func (s *Server) fetchAdminKey(ctx context.Context, g *quorum.Group) {
	for delay.Sleep(ctx, s.options.Several.ElectionTimeout/5) {
		var text string
		if leader, _ := g.Leader(); leader.ID == "" || g.Call(ctx, leader, adminKeyPath, true, &text) != nil {
			continue
		}
		if err := s.keepAdminKey(AdminKeyFile(s.options.DataDir), text); err != nil {
			s.log.Error("the new ADMIN key was not stored; start again with --new-admin-key", "err", err)
		}
		return
	}
}

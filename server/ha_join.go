package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha/grouprecord"
	"github.com/muster-cloud/muster/server/internal/ha/join"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
	"github.com/muster-cloud/muster/server/store"
)

// loadMember returns this server as a member of its group, after joining if it is to. It returns nil for a single
// server.
func (s *Server) loadMember(ctx context.Context) (*quorum.Member, *join.Answer, error) {
	o := s.options
	s.groups = grouprecord.Read(o.DataDir)
	applicant := join.Applicant{
		DataDir:       o.DataDir,
		Target:        o.Several.Join,
		Name:          o.Several.Name,
		VoteOnly:      o.Several.VoteOnly,
		Listening:     s.Addr(),
		Advertised:    o.Several.advertised(s.port()),
		Settings:      o.shared(),
		Now:           o.Now,
		Logger:        s.log,
		HasData:       func() bool { return hasDatabase(o.DataDir) },
		Lock:          func() (func(), error) { return store.Reserve(o.DataDir) },
		CheckSettings: func() error { return o.checkSeveral("this server") },
		CheckFeedPort: s.feedHost.CheckPort,
	}
	return applicant.LoadMember(ctx)
}

func hasDatabase(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, store.FileName))
	return err == nil
}

// keepJoined stores what a new server needs before it has the database.
func (s *Server) keepJoined(ctx context.Context, joined *join.Answer) error {
	ca, err := auth.DecodeCA([]byte(joined.Authority))
	if err == nil {
		err = s.authority.CreateFiles(ca, []byte(joined.Authority))
	}
	if err == nil && joined.EncryptionKey != nil {
		err = s.store.AcceptKey(ctx, joined.EncryptionKey)
	}
	if err == nil && joined.AdminKey != "" {
		err = keyfile.Write(AdminKeyFile(s.options.DataDir), []byte(joined.AdminKey))
	}
	if err != nil {
		return fmt.Errorf("store the keys of the cluster: %w", err)
	}
	return nil
}

// admitServer adds a server to the cluster.
func (t *leaderTerm) admitServer() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request join.Request
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 16<<10)).Decode(&request); err != nil {
			respond.Error(w, model.Errorf(model.Invalid, "this route is for muster server --join-server: %w", err))
			return
		}
		answer, err := t.admit(r.Context(), request)
		if err != nil {
			t.log.Warn("a server could not join", "from", r.RemoteAddr, "err", err)
			t.registry.AuditRefused(model.PrincipalOf(r.Context()), err)
		}
		respond.Result(w, answer, err)
	})
}

func (t *leaderTerm) admit(ctx context.Context, r join.Request) (answer join.Answer, err error) {
	if err := t.checkJoin(ctx, r); err != nil {
		return answer, err
	}
	t.admitting.Lock()
	defer t.admitting.Unlock()
	g := t.membership.Group()
	if g == nil {
		if g, err = t.found(ctx, r); err != nil {
			return answer, err
		}
	}
	if err := g.CheckNew(r.Peer); err != nil {
		return answer, err
	}
	if !r.Peer.ID.VoteOnly() {
		if answer.EncryptionKey, err = t.store.EnsureKey(ctx); err != nil {
			return answer, err
		}
	}
	if err := t.registry.Access.UseServerToken(ctx, r.Peer.ID.Name(), string(r.Peer.ID)); err != nil {
		return answer, err
	}
	if answer.Member, err = g.Add(r.Peer); err != nil || r.Peer.ID.VoteOnly() {
		return answer, err
	}
	authority, err := t.authority.Current().Encode()
	key, _ := keyfile.Read(AdminKeyFile(t.options.DataDir)) // operators may have deleted it
	answer.Authority, answer.AdminKey = string(authority), string(key)
	answer.Replaced = t.groups.Replaced
	return answer, err
}

func (t *leaderTerm) checkJoin(ctx context.Context, r join.Request) error {
	arrived := t.options.Now()
	if err := t.registry.Access.CheckServerToken(ctx, string(r.Peer.ID)); err != nil {
		return err
	}
	if err := t.options.checkSeveral("the server that is to be joined"); err != nil {
		return err
	}
	return r.Check(arrived, holdFactor*t.options.Several.ElectionTimeout, t.options.shared())
}

// found turns the log on. The term continues, and from now on ends when another server is elected.
func (t *leaderTerm) found(ctx context.Context, r join.Request) (*quorum.Group, error) {
	o := t.options.Several
	self := quorum.Peer{ID: quorum.NewID(o.Name, false), Address: cmp.Or(o.advertised(t.port()), r.Via)}
	if err := quorum.CheckNew([]quorum.Peer{self}, r.Peer); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 20*o.ElectionTimeout)
	defer cancel()
	if err := t.foundFeed(ctx, self); err != nil {
		return nil, err
	}
	g, leadership, err := quorum.Found(ctx, self, t.cluster, t.groupOptions())
	if err != nil {
		return nil, model.Errorf(model.Unavailable, "the server could not begin its replicated log: %w", err)
	}
	t.follow(leadership)
	if err := t.enterGroup(g); err != nil {
		t.log.Error("this server accepts no NATS clients until it is restarted", "err", err)
	}
	return g, nil
}

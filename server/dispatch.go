package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/ha/forward"
	"github.com/muster-cloud/muster/server/internal/httpguard"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// holdFactor is the number of election timeouts for which a request waits for a leader.
const holdFactor = 5

// newDispatcher returns the handler of the port, which outlives terms.
func (s *Server) newDispatcher() http.Handler {
	o := s.options
	clients := httpguard.NewHosts(o.Listen, o.hostNames()).Restrict(http.HandlerFunc(s.serveClient), o.servesTLS())
	return httpguard.SecurityHeaders(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g := s.membership.Group(); g != nil && fromMember(r) {
			s.serveMember(w, r, g)
		} else {
			clients.ServeHTTP(w, r)
		}
	}))
}

// fromMember reports whether another server of the cluster has sent a request. Only the handshake of the group asks for
// a certificate, and it fails for any other than that of the members.
func fromMember(r *http.Request) bool {
	state := listener.HandshakeOf(r)
	return state.ServerName == quorum.ServerName && len(state.PeerCertificates) > 0
}

// serveClient answers a request, or has the leader answer it.
func (s *Server) serveClient(w http.ResponseWriter, r *http.Request) {
	g := s.membership.Group()
	switch reads := r.Method == http.MethodGet || r.Method == http.MethodHead; {
	case g == nil:
		s.first.serve(w, r)
	case reads && r.URL.Path == "/healthz":
		respond.Healthz().ServeHTTP(w, r)
	case r.Header.Get(takeover.ReplacedHeader) != "" && isReplaced(r, g):
		s.refuseAsReplaced(w, r)
	case reads && r.URL.Path == "/readyz":
		respond.Readyz(func() error { return s.readyAsMember(g) }).ServeHTTP(w, r)
	case s.store == nil:
		respond.Error(w, errOnlyVotes)
	default:
		s.serveByLeader(w, r, g)
	}
}

var errOnlyVotes = model.Errorf(model.Unavailable, "this server only votes: use another one")

// leading returns the term if this server may answer, or nil.
func (s *Server) leading() *leaderTerm {
	if t := s.current.Load(); t != nil && !t.stopping.Load() && t.members.Leads() {
		return t
	}
	return nil
}

// readyAsMember returns nil if this server leads or forwards to a leader, and that leader can store changes.
func (s *Server) readyAsMember(g *quorum.Group) error {
	if t := s.leading(); t != nil {
		return t.ready()
	}
	if leader, _, known := ha.OtherLeader(g); s.store == nil {
		return errOnlyVotes
	} else if !known || !g.Reaches(leader) {
		return errors.New(g.NoLeader().Message)
	}
	return g.LeaderFailure()
}

func (s *Server) serveByLeader(w http.ResponseWriter, r *http.Request, g *quorum.Group) {
	// A longer election lacks a majority, and callers should learn that at once.
	held, cancel := context.WithTimeout(r.Context(), holdFactor*s.options.Several.ElectionTimeout-g.Leaderless())
	defer cancel()
	defer context.AfterFunc(s.closingDown, cancel)()
	var t *leaderTerm
	for held.Err() == nil && g.Await(held, func() bool {
		t = s.leading()
		_, _, known := ha.OtherLeader(g)
		return t != nil || known
	}) {
		if t != nil {
			t.serve(w, r)
			return
		}
		if leader, contact, known := ha.OtherLeader(g); known && s.forwarder.Forward(contact, w, r, leader) {
			return
		}
		delay.Sleep(held, forward.RetryPause)
	}
	w.Header().Set("Retry-After", "1")
	respond.Error(w, g.NoLeader())
}

// serveMember answers the call of another server, or a request that it has forwarded.
func (s *Server) serveMember(w http.ResponseWriter, r *http.Request, g *quorum.Group) {
	if g.Verify(listener.HandshakeOf(r)) != nil { // the connection is older than the key
		w.Header().Set("Connection", "close")
		w.Header().Set(forward.NotLeaderHeader, "true")
		respond.Error(w, model.Errorf(model.Unavailable, "the servers have changed their key: try again"))
		return
	}
	caller := r.Header.Get(forward.CallerHeader)
	if caller == "" && r.URL.Path != adminKeyPath && strings.HasPrefix(r.URL.Path, quorum.Prefix) {
		s.peerCalls.ServeHTTP(w, r)
		return
	}
	held, cancel := context.WithTimeout(r.Context(), holdFactor*s.options.Several.ElectionTimeout)
	defer cancel()
	var t *leaderTerm
	g.Await(held, func() bool {
		leader, _ := g.Leader()
		t = s.leading()
		return t != nil || leader.ID != g.Self().ID
	})
	switch {
	case t == nil:
		w.Header().Set(forward.NotLeaderHeader, "true")
		respond.Error(w, model.Errorf(model.Unavailable, "the servers are electing a leader: try again in a moment"))
	case caller == "":
		t.serveAdminKey(w, r)
	default:
		r.RemoteAddr = caller
		t.serve(w, r)
	}
}

// isReplaced reports whether the caller has seen a recovered server that replaces a group.
func isReplaced(r *http.Request, g *quorum.Group) bool {
	return slices.Contains(takeover.Replaced(r.Header), g.Self().GroupID())
}

// refuseAsReplaced refuses only this request, because its caller is not authenticated.
func (s *Server) refuseAsReplaced(w http.ResponseWriter, r *http.Request) {
	refusal := model.Errorf(model.Unavailable, "the server %s was replaced by muster server recover, and its data is "+
		"out of date: use the recovered server. Stop this one, empty its data directory, and let it join again",
		s.membership.Group().Self().ID.Name())
	s.warnedOfRecovery.Do(func() {
		s.log.Warn("a client knows a recovered server", "from", r.RemoteAddr, "reason", refusal.Message)
	})
	w.Header().Set(takeover.FormerHeader, "true")
	if r.URL.Path == "/readyz" {
		respond.Probe(w, http.StatusServiceUnavailable, refusal.Message)
		return
	}
	respond.Error(w, refusal)
}

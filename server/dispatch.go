package server

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/listener"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// holdFactor is the number of election timeouts for which a request waits for a leader.
const holdFactor = 5

// newDispatcher returns the handler of the port, which outlives terms.
func (s *Server) newDispatcher() http.Handler {
	o := s.options
	clients := newHosts(o.Listen, o.hostNames()).restrictHosts(http.HandlerFunc(s.serveClient), o.servesTLS())
	return securityHeaders(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g := s.group.Load(); g != nil && fromMember(r) {
			s.serveMember(w, r, g)
		} else {
			clients.ServeHTTP(w, r)
		}
	}))
}

type connKey struct{}

// withConn is the ConnContext of the http.Server.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// fromMember reports whether another server of the cluster has sent a request. Only the handshake of the group asks for
// a certificate, and it fails for any other than that of the members.
func fromMember(r *http.Request) bool {
	state := handshakeOf(r)
	return state.ServerName == quorum.ServerName && len(state.PeerCertificates) > 0
}

// handshakeOf returns the TLS state of a request's connection, which is zero without TLS.
func handshakeOf(r *http.Request) tls.ConnectionState { return listener.TLSState(connOf(r)) }

// connOf returns the connection of a request.
func connOf(r *http.Request) net.Conn {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	return conn
}

// serveClient answers a request, or has the leader answer it.
func (s *Server) serveClient(w http.ResponseWriter, r *http.Request) {
	g := s.group.Load()
	switch reads := r.Method == http.MethodGet || r.Method == http.MethodHead; {
	case g == nil:
		s.first.serve(w, r)
	case reads && r.URL.Path == "/healthz":
		healthz().ServeHTTP(w, r)
	case r.Header.Get(takeover.ReplacedHeader) != "" && isReplaced(r, g):
		s.refuseAsReplaced(w, r)
	case reads && r.URL.Path == "/readyz":
		readyz(func() error { return s.readyAsMember(g) }).ServeHTTP(w, r)
	case s.store == nil:
		writeError(w, errOnlyVotes)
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

// otherLeader returns the leader if it is another server that can answer, and a context that ends with it.
func otherLeader(g *quorum.Group) (quorum.Peer, context.Context, bool) {
	leader, contact := g.Leader()
	return leader, contact, leader.ID != "" && leader.ID != g.Self().ID && !leader.ID.VoteOnly()
}

// readyAsMember returns nil if this server leads or forwards to a leader, and that leader can store changes.
func (s *Server) readyAsMember(g *quorum.Group) error {
	if t := s.leading(); t != nil {
		return t.ready()
	}
	if leader, _, known := otherLeader(g); s.store == nil {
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
		_, _, known := otherLeader(g)
		return t != nil || known
	}) {
		if t != nil {
			t.serve(w, r)
			return
		}
		if leader, contact, known := otherLeader(g); known && s.forward(contact, w, r, leader) {
			return
		}
		delay.Sleep(held, forwardAgain)
	}
	w.Header().Set("Retry-After", "1")
	writeError(w, g.NoLeader())
}

// serveMember answers the call of another server, or a request that it has forwarded.
func (s *Server) serveMember(w http.ResponseWriter, r *http.Request, g *quorum.Group) {
	if g.Verify(handshakeOf(r)) != nil { // the connection is older than the key
		w.Header().Set("Connection", "close")
		w.Header().Set(notLeaderHeader, "true")
		writeError(w, model.Errorf(model.Unavailable, "the servers have changed their key: try again"))
		return
	}
	caller := r.Header.Get(callerHeader)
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
		w.Header().Set(notLeaderHeader, "true")
		writeError(w, model.Errorf(model.Unavailable, "the servers are electing a leader: try again in a moment"))
	case caller == "":
		t.serveAdminKey(w, r)
	default:
		r.RemoteAddr = caller
		t.serve(w, r)
	}
}

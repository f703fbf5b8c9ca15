package feedcluster

import (
	"encoding/json"
	"errors"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/muster-cloud/muster/internal/feed/natsd"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// PlanPath is the call by which the leader tells a Host what to run.
const PlanPath = quorum.Prefix + "feed"

// healEvery is the interval at which a Host checks its NATS servers.
const healEvery = 2 * time.Second

var errFormerLeader = errors.New("it follows a later leader")

// ServeHTTP serves PlanPath. The caller must have made sure that a member calls.
func (h *Host) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var p plan
	var answer report
	err := json.NewDecoder(r.Body).Decode(&p)
	if err == nil {
		answer, err = h.take(p)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(answer)
}

// take accepts a plan. When it returns, the clients that the plan does not admit are disconnected.
func (h *Host) take(p plan) (r report, err error) {
	h.mu.Lock()
	switch order := p.compare(h.plan); {
	case h.life.Err() != nil:
		err = errors.New("it is stopping")
	case order < 0 || p.Term < h.group.Term():
		err = errFormerLeader
	default:
		if h.heardLocked(); order > 0 || h.isolated {
			h.isolated = false
			h.setLocked(p)
		}
	}
	if h.problem != nil {
		r.Problem = h.problem.Error()
	}
	next := h.servers[p.Next.ID]
	h.mu.Unlock()
	if next != nil && p.Paused {
		r.Copied = lastSequences(next.Running())
	}
	return r, err
}

// heardLocked notes a call of the leader. A server that is cut off from the others disconnects its clients after a
// time that outlasts an election. They would wait for acknowledgements there for ever, and read old entries.
func (h *Host) heardLocked() {
	limit := 6*h.group.Timeout + 4*broadcastEvery
	if h.silence != nil {
		h.silence.Reset(limit)
		return
	}
	h.silence = time.AfterFunc(limit, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.isolated = true
		h.setLocked(h.plan)
	})
}

// refusalLocked returns why clients may not use a layout, or nil.
func (h *Host) refusalLocked(id string) error {
	switch {
	case h.plan.Number == 0:
		return errNoPlan
	case h.isolated:
		return errNoLeader
	case h.plan.Paused || id == "" || id != h.plan.Current.ID:
		return errMoving
	}
	return nil
}

func (h *Host) setLocked(p plan) {
	before := h.plan.Current.ID
	h.plan = p
	if err := h.refusalLocked(before); err != nil {
		for conn := range h.clients {
			conn.cut(err)
		}
		clear(h.clients)
	}
	close(h.planned)
	h.planned = make(chan struct{})
	controller.Wake(h.due)
}

// Suspend stops the NATS servers of one of several servers until the next plan. Their files stay.
func (h *Host) Suspend() {
	h.mu.Lock()
	h.setLocked(plan{})
	servers := h.servers
	h.servers = map[string]*natsd.Server{}
	h.mu.Unlock()
	for _, s := range servers {
		_ = s.Close() // never fails
	}
}

// lastSequences returns the last sequence of each stream of a server, which may be nil.
func lastSequences(s *server.Server) map[string]uint64 {
	if s == nil {
		return nil
	}
	all, err := s.Jsz(&server.JSzOptions{Accounts: true, Streams: true})
	if err != nil {
		return nil
	}
	last := map[string]uint64{}
	for _, account := range all.AccountDetails {
		for _, stream := range account.Streams {
			last[stream.Name] = stream.State.LastSeq
		}
	}
	return last
}

// follow runs the NATS servers of the plan until the Host is closed.
func (h *Host) follow() {
	var swept plan
	for h.life.Err() == nil {
		p, wanted, unwanted := h.choose()
		var problem error
		for _, s := range wanted {
			problem = errors.Join(problem, s.Heal(h.life))
		}
		for _, s := range unwanted {
			_ = s.Close() // never fails
		}
		if p.Current.ID != "" && p.compare(swept) != 0 {
			err := h.sweep(p)
			if problem = errors.Join(problem, err); err == nil {
				swept = p
			}
		}
		h.note(problem)
		select {
		case <-h.life.Done():
		case <-h.due:
		case <-time.After(healEvery):
		}
	}
}

// choose returns the plan, its NATS servers, and those of former plans.
func (h *Host) choose() (p plan, wanted, unwanted map[string]*natsd.Server) {
	base := h.serverOptions("")
	base.MaxStreams = 1 // a move is not safe for other streams
	h.mu.Lock()
	defer h.mu.Unlock()
	wanted, unwanted = map[string]*natsd.Server{}, maps.Clone(h.servers)
	for _, l := range []layout{h.plan.Current, h.plan.Next} {
		if !contains(l.Hosts, h.group.Self().ID) {
			continue
		}
		if wanted[l.ID] = h.servers[l.ID]; wanted[l.ID] == nil {
			base.Dir, base.Cluster = h.dir(l.ID), h.clusterLocked(l)
			wanted[l.ID] = natsd.New(base)
		}
		delete(unwanted, l.ID)
	}
	h.servers = wanted
	return h.plan, wanted, unwanted
}

func (h *Host) note(problem error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if problem != nil && h.problem == nil && h.life.Err() == nil {
		h.o.Logger.Warn("this server's copy of the discovery feed does not work", "err", problem)
	}
	h.problem = problem
}

func (h *Host) dir(id string) string {
	if id == firstID {
		return h.o.SingleDir
	}
	return filepath.Join(h.o.Dir, id)
}

// sweep deletes the files of the layouts that a plan does not have.
func (h *Host) sweep(p plan) (err error) {
	ids := []string{firstID}
	found, _ := os.ReadDir(h.o.Dir) // it may not exist
	for _, entry := range found {
		if entry.IsDir() {
			ids = append(ids, entry.Name())
		}
	}
	for _, id := range ids {
		if id != p.Current.ID && id != p.Next.ID {
			err = errors.Join(err, os.RemoveAll(h.dir(id)))
		}
	}
	return err
}

// clusterLocked returns this server's settings in a layout, or nil if it is the only host.
func (h *Host) clusterLocked(l layout) *natsd.Cluster {
	if len(l.Hosts) == 1 {
		return nil
	}
	self := h.group.Self()
	c := &natsd.Cluster{
		Name: "muster-" + l.ID, Member: self.ID.Name(), Address: self.Address, TLS: peerTLS(h.group, asRoute, l.ID),
	}
	for _, p := range l.Hosts {
		c.Routes = append(c.Routes, p.Address)
	}
	if h.listener != nil {
		c.ClientAddress = clientAddress(h.listener.Addr().String(), self.Address)
	}
	return c
}

// clientAddress returns the address that NATS tells the clients of other servers, or "" if they do not reach it.
func clientAddress(listen, member string) string {
	host, port, _ := net.SplitHostPort(listen)
	known, _, _ := net.SplitHostPort(member)
	switch ip := net.ParseIP(host); {
	case ip.IsUnspecified():
		return net.JoinHostPort(known, port)
	case ip.IsLoopback() && !net.ParseIP(known).IsLoopback():
		return ""
	}
	return listen
}

package quorum

import (
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/model"
)

// mostMembers limits the members. More do not survive more losses in practice, and slow each write.
const mostMembers = 7

// current reports whether a member has all that was committed a moment ago, and could lead.
func (r *Leadership) current(s memberState) bool {
	return s.answers && !s.behind && s.status.Problem == "" &&
		(s.ID == r.g.self.ID || s.ID.VoteOnly() || r.files.hasAll(s.ID))
}

// adjustVotes gives votes to members once three are current. While fewer than three can vote, only the leader does,
// because with two votes the loss of either would stop both.
func (g *Group) adjustVotes(r *Leadership) {
	g.changing.Lock()
	defer g.changing.Unlock()
	all := g.memberStates()
	ready := slices.DeleteFunc(slices.Clone(all), func(s memberState) bool { return !r.current(s) })
	able := slices.DeleteFunc(slices.Clone(all), func(s memberState) bool { return !s.Votes && !r.current(s) })
	for _, s := range all {
		var change raft.IndexFuture
		switch {
		case len(able) < 3 && s.Votes && s.ID != g.self.ID:
			change = g.raft.DemoteVoter(raft.ServerID(s.ID), 0, g.Timeout)
		case len(ready) >= 3 && !s.Votes && r.current(s):
			change = g.raft.AddVoter(raft.ServerID(s.ID), raft.ServerAddress(s.Address), 0, g.Timeout)
		default:
			continue
		}
		if change.Error() != nil {
			return
		}
		g.Logger.Info("the vote of a server has changed", "server", s.ID.Name(), "votes", !s.Votes)
	}
}

// CheckNew returns why a server cannot become a member, or nil.
func (g *Group) CheckNew(p Peer) error { return CheckNew(g.Peers(), p) }

// CheckNew returns why a server cannot join some members, or nil.
func CheckNew(peers []Peer, p Peer) error {
	for _, other := range peers {
		name := other.ID.Name()
		switch {
		case other.ID == p.ID:
			return nil // it repeats its request
		case strings.EqualFold(name, p.ID.Name()):
			return model.Errorf(model.AlreadyExists,
				"the name %s belongs to the server at %s: if this machine replaces it, run muster server remove %s "+
					"first; if not, give this one another --server-name", name, other.Address, name)
		case loopback.IsHostPort(other.Address) != loopback.IsHostPort(p.Address):
			return model.Errorf(model.Conflict, "%s is known as %s and this server as %s, and other machines do not "+
				"reach a loopback address: join by another address, or set --advertise", name, other.Address, p.Address)
		case other.Address == p.Address:
			return model.Errorf(model.AlreadyExists,
				"the address %s belongs to the server %s: if this machine replaces it, run muster server remove %s "+
					"first", p.Address, name, name)
		}
	}
	if len(peers) >= mostMembers {
		return model.Errorf(model.Limit,
			"the cluster has %d servers, which is the limit: remove one with muster server remove", mostMembers)
	}
	return nil
}

// Add makes a server a member without a vote. It returns what that server must store.
func (g *Group) Add(p Peer) (*Member, error) {
	g.changing.Lock()
	defer g.changing.Unlock()
	if err := g.CheckNew(p); err != nil {
		return nil, err
	}
	if err := g.raft.AddNonvoter(raft.ServerID(p.ID), raft.ServerAddress(p.Address), 0, g.Timeout).Error(); err != nil {
		return nil, notChanged(err)
	}
	g.Logger.Info("a server has joined", "server", p.ID.Name(), "address", p.Address)
	g.changed.raise()
	return &Member{Peer: p, Cluster: g.self.Cluster, Keys: g.Self().withHolders(g.Peers()), Peers: g.Peers()}, nil
}

func notChanged(err error) error {
	return model.Errorf(model.Unavailable, "the servers may not have changed: %w; see muster server list", err)
}

// planRemoval returns the member with a name. If that is the leader, it also returns a successor.
func (r *Leadership) planRemoval(name string) (gone, successor Peer, err error) {
	all := r.g.memberStates()
	k := slices.IndexFunc(all, func(s memberState) bool { return s.ID.Name() == name })
	if k < 0 {
		return gone, successor, model.Errorf(model.NotFound, "there is no server %.80q: see muster server list", name)
	}
	gone = all[k].Peer
	var away []string
	answering := 0
	for _, s := range slices.Delete(all, k, k+1) {
		if s.Votes && s.answers && s.status.Problem == "" {
			answering++
		} else if s.Votes {
			away = append(away, s.ID.Name())
		}
		if !s.ID.VoteOnly() && r.current(s) && (successor.ID == "" || s.Votes) {
			successor = s.Peer
		}
	}
	switch voters := answering + len(away); {
	case gone.ID == r.g.self.ID && successor.ID == "":
		err = model.Errorf(model.Conflict,
			"no other server has all data of %s: let one join, and wait until muster server list shows it as CURRENT",
			name)
	case gone.Votes && voters > 0 && answering <= voters/2:
		err = model.Errorf(model.Conflict,
			"without %s, only %d of %d voting servers would work, and all writes would stop: start %s, or "+
				"remove the lost ones first", name, answering, voters, strings.Join(away, " and "))
	}
	return gone, successor, err
}

// Remove removes a member. If it runs, it stops. before is called after the checks.
func (r *Leadership) Remove(name string, before func() error) error {
	g := r.g
	g.changing.Lock()
	defer g.changing.Unlock()
	gone, successor, err := r.planRemoval(name)
	if err == nil {
		err = before()
	}
	if err != nil {
		return err
	}
	// The next leader must know that this member has the key.
	if err := r.setKeys(g.Self().withHolders(g.Peers())); err != nil {
		return notChanged(err)
	}
	r.sendKeys()
	if gone.ID == g.self.ID && !successor.Votes {
		err = g.raft.AddVoter(raft.ServerID(successor.ID), raft.ServerAddress(successor.Address), 0, g.Timeout).Error()
	}
	if err == nil {
		err = g.raft.RemoveServer(raft.ServerID(gone.ID), 0, g.Timeout).Error()
	}
	if err != nil {
		return notChanged(err)
	}
	g.Logger.Info("a server was removed", "server", name)
	g.mu.Lock()
	delete(g.reports, gone.ID)
	g.mu.Unlock()
	g.changed.raise()
	return nil
}

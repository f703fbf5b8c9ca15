package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

// status is the answer of a member to a poll. Fields are only ever added, because versions differ.
type status struct {
	ID        ID
	Version   string
	Format    int64
	Term      uint64
	Members   []ID // set only by a leader that a majority has confirmed
	Voters    []ID // as far as it knows
	Logged    uint64
	Applied   uint64
	Timeout   time.Duration
	Leader    ID // as far as it knows
	Problem   string
	Failure   string // why it stores no changes, although it leads
	Unreached ID     // the leader, if it calls this member but does not answer at its address
	Time      time.Time
	Settings  map[string]string
	Hosts     []string
	Run       string // changes at each start

	Silent    []ID // the members that its calls do not reach
	Stalled   bool // a write to its disk hangs
	LacksRoom bool // for a file of another member

	Checksums []checksum // oldest first
}

func (g *Group) status() status {
	s := status{
		ID: g.self.ID, Version: g.Version, Term: g.raft.CurrentTerm(), Logged: g.raft.LastIndex(), Time: g.Now(),
		Settings: g.Settings, Hosts: g.Hosts, Timeout: g.Timeout, Run: g.run,
		LacksRoom: g.lacksSpace.Load(), Checksums: g.ownChecksums(),
	}
	problem := errStalled
	if s.Stalled = g.stalled.Load(); !s.Stalled {
		problem = g.Disk()
	}
	if err := g.progress.failure.Load(); problem == nil && err != nil {
		problem = *err
	}
	if err := g.store.problem(); problem == nil && err != nil {
		problem = fmt.Errorf("its log cannot be written: %w", err)
	}
	if problem == nil && g.isUnreached() {
		problem = fmt.Errorf("the other servers do not reach it at %s", g.self.Address)
	}
	leader, _ := g.Leader()
	if s.Leader = leader.ID; !g.Reaches(leader) {
		s.Unreached = leader.ID
	}
	if problem != nil {
		s.Problem = problem.Error()
	}
	if g.Database != nil {
		s.Format, s.Applied = g.Database.Format(), g.progress.applied.Load()
	}
	r := g.leadership.Load()
	confirmed := r != nil && r.Holds()
	if confirmed {
		s.Failure = r.describeFailure()
	}
	for _, p := range g.Peers() {
		if confirmed {
			s.Members = append(s.Members, p.ID)
		}
		if !g.Reaches(p) {
			s.Silent = append(s.Silent, p.ID)
		}
		if p.Votes {
			s.Voters = append(s.Voters, p.ID)
		}
	}
	return s
}

// isUnreached reports whether members answer this one, and all of them say that they cannot call it.
func (g *Group) isUnreached() (unreached bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.reports {
		if r.err == nil && time.Since(r.asked) < g.Timeout {
			if unreached = r.status.Unreached == g.self.ID; !unreached {
				return false
			}
		}
	}
	return unreached
}

// Reaches returns false if the last calls of a member have failed.
func (g *Group) Reaches(p Peer) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.reports[p.ID]
	return r == nil || r.failures < 2
}

// report is the result of the last poll of another member.
type report struct {
	status   status
	asked    time.Time     // when it was asked for the status; zero: it never answered
	skew     time.Duration // by how much its clock is ahead, at least; negative: behind
	behind   bool          // it lacks entries that were committed a while ago
	err      error         // of the last call
	failures int           // consecutive ones
	busy     bool          // a call is under way
	// due is the progress that it should have reached by dueAt.
	due   uint64
	dueAt time.Time
}

var errOtherServer = errors.New("another server has its address")

func (g *Group) fetchStatus(ctx context.Context, p Peer) (s status, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*g.Timeout)
	defer cancel()
	if err := g.Call(ctx, p, statusPath, nil, &s); err != nil {
		return s, err
	}
	if s.ID != p.ID {
		return s, errOtherServer
	}
	return s, nil
}

// electionLimit is the number of timeouts after which an election has failed.
const electionLimit = 5

// pollMembers polls the other members: five times per timeout while this one leads or knows no leader, otherwise once.
func (g *Group) pollMembers() {
	var logged context.Context // the last time without a leader that is in the log
	for tick := 0; delay.Sleep(g.life, g.Timeout/5); tick++ {
		leader, contact := g.Leader()
		if leader.ID == "" || leader.ID == g.self.ID || tick%5 == 0 {
			g.pollAll()
		}
		if leader.ID == "" && contact != logged && g.Leaderless() > electionLimit*g.Timeout {
			logged = contact
			g.Logger.Warn("this server knows no leader", "reason", g.NoLeader().Message)
		}
	}
}

// pollAll calls each member that is not being called, and does not wait.
func (g *Group) pollAll() {
	peers := g.Peers()
	g.mu.Lock()
	isStarting := len(g.reports) == 0
	for _, p := range peers {
		if g.reports[p.ID] == nil {
			g.reports[p.ID] = &report{behind: true}
		}
		if r := g.reports[p.ID]; p.ID != g.self.ID && !r.busy {
			r.busy = true
			g.running.Go(func() { g.pollMember(p, r, isStarting) })
		}
	}
	g.mu.Unlock()
	g.renewLease()
}

// lagLimit is the time after which a member that has not applied an entry is behind.
const lagLimit = 5 * time.Second

func (g *Group) pollMember(p Peer, r *report, isStarting bool) {
	asked, before, committed := time.Now(), g.Now(), g.progress.committed.Load()
	s, err := g.fetchStatus(g.life, p)
	after := g.Now()
	g.mu.Lock()
	if r.busy, r.err, r.failures = false, err, r.failures+1; err == nil {
		r.failures = 0
		if r.asked.IsZero() || asked.Sub(r.asked) > lagLimit {
			r.due, r.dueAt, r.behind = committed, asked, true
		}
		r.status, r.asked = s, asked
		r.skew = max(s.Time.Sub(after), 0) + min(s.Time.Sub(before), 0)
		has := s.Applied
		if p.ID.VoteOnly() {
			has = s.Logged
		}
		if has >= r.due {
			r.due, r.dueAt, r.behind = committed, asked, false
		} else if asked.Sub(r.dueAt) > lagLimit {
			r.behind = true
		}
	}
	g.mu.Unlock()
	unlisted := s.Members != nil && s.Term >= g.raft.CurrentTerm() && !slices.Contains(s.Members, g.self.ID)
	if err == nil && unlisted || errors.Is(err, errKeyRetired) {
		g.leave()
	}
	if err == nil {
		g.refuseOutdated(s, isStarting)
	}
	g.renewLease()
}

// leave ends a member that was removed.
func (g *Group) leave() {
	g.leaving.Do(func() {
		g.saving.Lock()
		defer g.saving.Unlock()
		m := g.Self()
		m.Removed = true
		g.end(errors.Join(m.RemovedError(g.DataDir), m.Save(g.DataDir)))
	})
}

// renewLease extends the lease of the leadership. A member that is still in its term has voted for no later leader,
// and will not for Timeout while it hears from this one.
func (g *Group) renewLease() {
	r := g.leadership.Load()
	if r == nil || g.raft.State() != raft.Leader {
		return
	}
	var confirmed []time.Time // until when, by each member
	voters := 0
	for _, s := range g.memberStates() {
		if !s.Votes {
			continue
		}
		if voters++; s.status.Term == r.term {
			confirmed = append(confirmed, s.asked.Add(min(g.Timeout, s.status.Timeout)*4/5))
		}
	}
	if slices.SortFunc(confirmed, time.Time.Compare); len(confirmed) > voters/2 {
		r.lease.Store(&confirmed[len(confirmed)-voters/2-1])
		g.changed.raise()
	}
}

// memberState is a member with its last report.
type memberState struct {
	Peer
	report
	answers bool
}

// memberStates returns all members, with this one.
func (g *Group) memberStates() []memberState {
	peers, own := g.Peers(), report{status: g.status(), asked: time.Now()}
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]memberState, len(peers))
	for k, p := range peers {
		all[k] = memberState{Peer: p, report: report{behind: true}}
		if r := g.reports[p.ID]; p.ID == g.self.ID {
			all[k].report = own
		} else if r != nil {
			all[k].report = *r
		}
		all[k].answers = all[k].err == nil && time.Since(all[k].asked) < 3*g.Timeout
	}
	return all
}

// AllHosts returns the names under which clients reach any of the members that this one has heard of.
func (g *Group) AllHosts() (hosts []string) {
	for _, s := range g.memberStates() {
		hosts = append(hosts, s.status.Hosts...)
	}
	return hosts
}

// Runs returns the other members that have data and answer, each with a text that changes when it restarts.
func (g *Group) Runs() map[Peer]string {
	runs := map[Peer]string{}
	for _, s := range g.fileHolders() {
		runs[s.Peer] = s.status.Run
	}
	return runs
}

package feedcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// broadcastEvery is the interval at which the leader repeats its plan, and looks at the voting servers.
const broadcastEvery = 500 * time.Millisecond

// The pause after a failed move doubles, because each attempt may disconnect the clients.
const firstBackoff, lastBackoff = 2 * time.Second, 5 * time.Minute

// Target is a layout that admits no clients yet. It implements registration.Host.
type Target struct {
	host   *Host
	layout layout
}

// InProcessConn opens a connection.
func (t Target) InProcessConn() (net.Conn, error) { return t.host.dial(t.layout, asMover) }

// Token returns the token for it.
func (t Target) Token() string { return t.host.Token() }

// Heal does nothing: the Hosts do that.
func (Target) Heal(context.Context) error { return nil }

// Replicas returns the number of replicas that a stream should have.
func (t Target) Replicas() int { return t.layout.replicas() }

// Mover keeps the streams on the voting servers, for as long as its server leads.
type Mover struct {
	host   *Host
	group  *quorum.Group
	lead   *quorum.Leadership
	store  Store
	refill func(context.Context, Target) error
	life   context.Context
	calls  sync.WaitGroup
	moving chan struct{} // held during a move

	mu      sync.Mutex
	plan    plan
	answers map[quorum.ID]*answer
	last    progress
}

// progress describes the last move.
type progress struct {
	to      []quorum.Peer
	running bool
	failure error // of the last attempt that has ended
}

func (m *Mover) note(p progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = p
}

// progressTo returns the progress if the last move was to some servers, otherwise the zero value.
func (m *Mover) progressTo(servers []quorum.Peer) progress {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !(layout{Hosts: m.last.to}).isOn(servers) {
		return progress{}
	}
	return m.last
}

// NewMover returns a Mover that works until ctx ends. The caller must call Run. refill fills a new layout if there is
// no former one to copy.
func NewMover(
	ctx context.Context, h *Host, lead *quorum.Leadership, s Store, refill func(context.Context, Target) error,
) (*Mover, error) {
	current, err := load(ctx, s)
	if err != nil {
		return nil, err
	}
	m := &Mover{
		host: h, group: h.joined(), lead: lead, store: s, refill: refill, life: ctx,
		moving: make(chan struct{}, 1), answers: map[quorum.ID]*answer{},
	}
	m.setPlan(current, layout{}, false)
	return m, nil
}

// Run moves the streams whenever the voting servers have changed.
func (m *Mover) Run() {
	var helpers sync.WaitGroup
	helpers.Go(m.freeStranded)
	helpers.Go(func() {
		for delay.Sleep(m.life, broadcastEvery) {
			m.broadcastPlan()
		}
	})
	retry := delay.Backoff{First: firstBackoff, Max: lastBackoff}
	for wait := retryPause; delay.Sleep(m.life, wait); {
		if m.step() != nil {
			wait = retry.Next()
		} else {
			wait = broadcastEvery
			retry.Reset()
		}
	}
	helpers.Wait()
	m.moving <- struct{}{} // for ever
	m.calls.Wait()
}

// wanted returns the servers that should store the streams, or nil while votes are changing.
func (m *Mover) wanted() []quorum.Peer {
	voters := slices.DeleteFunc(slices.Clone(m.group.Peers()), func(p quorum.Peer) bool { return !p.Votes })
	if len(voters) == 2 {
		return nil
	}
	return voters
}

// step moves the streams if that is due, and all servers that it needs answer.
func (m *Mover) step() error {
	select {
	case m.moving <- struct{}{}:
		defer func() { <-m.moving }()
	case <-m.life.Done():
		return nil
	}
	to, current := m.wanted(), m.currentPlan().Current
	if len(to) == 0 || current.isOn(to) || !m.answer(to...) || !m.answer(among(current.Hosts, m.group.Peers())...) {
		return nil
	}
	ctx, cancel := context.WithCancel(m.life)
	defer cancel()
	go func() { // the move is obsolete if the votes change again
		for delay.Sleep(ctx, broadcastEvery) && (layout{Hosts: to}).isOn(m.wanted()) {
		}
		cancel()
	}()
	if err := m.move(ctx, to); ctx.Err() == nil {
		return err
	}
	return nil
}

// away returns those of some servers whose last call has failed.
func (m *Mover) away(of []quorum.Peer) (failed []quorum.Peer) {
	for _, p := range of {
		if !m.group.Reaches(p) || m.hasFailed(p) {
			failed = append(failed, p)
		}
	}
	return failed
}

func (m *Mover) answer(servers ...quorum.Peer) bool { return len(m.away(servers)) == 0 }

// Vacate prepares the removal of a server: if it runs and stores the streams, it moves them first. No other move begins
// until the caller calls done, which it must do also after an error.
func (m *Mover) Vacate(name string) (done func(), err error) {
	select {
	case m.moving <- struct{}{}:
		done = func() { <-m.moving }
	case <-m.life.Done():
		return func() {}, model.Errorf(model.Unavailable, "this server is no longer the leader: try again")
	}
	current, peers := m.currentPlan().Current, m.group.Peers()
	left := slices.DeleteFunc(slices.Clone(peers), func(p quorum.Peer) bool { return p.ID.Name() == name })
	gone := slices.DeleteFunc(slices.Clone(peers), func(p quorum.Peer) bool { return contains(left, p.ID) })
	if len(among(gone, current.Hosts)) == 0 || !m.answer(gone...) || !current.survives(peers) {
		return done, nil // its removal takes no working replica away
	}
	m.refreshAnswers(among(current.Hosts, left)) // one of them may have stopped since the last call
	working := slices.DeleteFunc(slices.Clone(left), func(p quorum.Peer) bool { return !m.answer(p) })
	if away := m.away(among(current.Hosts, peers)); len(away) > 0 {
		if !current.survives(working) {
			err = model.Errorf(model.Conflict, "without %s, the discovery feed would have no majority: "+
				"first start %s, or remove the lost servers", name, names(away))
		}
		return done, err
	}
	to := m.heirs(left)
	if err = errors.New("the other servers do not answer yet"); to != nil {
		err = m.move(m.life, to)
	}
	if err != nil && !current.survives(left) {
		return done, model.Errorf(model.Unavailable,
			"%s stores the discovery feed, which could not move: %w; try again", name, err)
	}
	return done, nil
}

// heirs returns where the streams belong once only some servers are left, or nil if those do not answer.
func (m *Mover) heirs(left []quorum.Peer) []quorum.Peer {
	voters := slices.DeleteFunc(slices.Clone(left), func(p quorum.Peer) bool { return !p.Votes })
	if len(voters) > 2 && m.answer(voters...) {
		return voters
	}
	if len(voters) > 2 {
		return nil
	}
	for _, p := range slices.Concat(among(left, []quorum.Peer{m.group.Self().Peer}), voters, left) {
		if !p.ID.VoteOnly() && m.answer(p) {
			return []quorum.Peer{p}
		}
	}
	return nil
}

// Risks returns what could stop the feed, each with its remedy.
func (m *Mover) Risks() (risks []string) {
	to, current, peers := m.wanted(), m.currentPlan().Current, m.group.Peers()
	if err := m.problems(peers); err != nil {
		risks = strings.Split(err.Error(), "\n")
	}
	m.mu.Lock()
	if m.last.running {
		to = m.last.to // before a removal, they are not the voters
	}
	m.mu.Unlock()
	if len(to) == 0 || current.isOn(to) {
		return risks
	}
	last, away := m.progressTo(to), m.away(among(peers, slices.Concat(to, current.Hosts)))
	switch {
	case len(away) > 0 && !last.running:
		return append(risks, fmt.Sprintf("the discovery feed has to move to %s, and waits for %s",
			names(to), names(away)))
	case last.failure != nil:
		return append(risks, fmt.Sprintf("the discovery feed could not move to %s (%s): that is retried; if it lasts, "+
			"repair what the reason names", names(to), strings.ReplaceAll(last.failure.Error(), "\n", "; ")))
	}
	return append(risks, fmt.Sprintf("the discovery feed is moving to %s: stop no server until it is there", names(to)))
}

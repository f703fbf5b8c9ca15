package heartbeats

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
)

// savedSilence is the data that the store has for the next start. ended exists because a server that is killed between
// two sweeps would otherwise leave a node saved as silent that has just sent a heartbeat.
type savedSilence struct {
	writing sync.Mutex // held while writing, to keep the writes in order; locked before mu
	mu      sync.Mutex
	nodes   map[model.NodeUID]time.Duration
	ended   []model.NodeUID // nodes with a heartbeat that the store does not know yet
	wake    chan struct{}
	// meanwhile collects the nodes that are heard while observeSilence walks all; otherwise it is nil.
	meanwhile map[model.NodeUID]bool
	// before is when the previous server process saved last; zero: long ago, or unknown.
	before time.Time
}

// end records a heartbeat. It does not wait for the disk.
func (s *savedSilence) end(uid model.NodeUID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.meanwhile != nil {
		s.meanwhile[uid] = true
	}
	if _, saved := s.nodes[uid]; !saved {
		return
	}
	delete(s.nodes, uid)
	s.ended = append(s.ended, uid)
	controller.Wake(s.wake)
}

// endSilences deletes nodes with a new heartbeat from the store.
func (r *Area) endSilences(ctx context.Context) error {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-r.silent.wake:
		}
		if err := r.endSilencesOnce(); err != nil {
			r.Logger.Debug("after a restart within seconds the server would consider live nodes silent", "err", err)
		}
	}
	return nil
}

func (r *Area) endSilencesOnce() error {
	r.silent.writing.Lock()
	defer r.silent.writing.Unlock()
	r.silent.mu.Lock()
	ended := r.silent.ended
	r.silent.ended = nil
	r.silent.mu.Unlock()
	if len(ended) == 0 {
		return nil
	}
	return r.Store.EndSilence(ended)
}

// An agent sends at least one heartbeat per interval. A server that ran for surelyHeard intervals would have received
// one from every live node. A shorter run is enough after a short absence, see heardAfter. Silence observed in a run
// that is shorter than that is divided by shortRunPart, because all attempts may have missed the server.
const surelyHeard, shortRunPart = 2, 4

// firstRetry is the pause of agents after a first failed heartbeat. It doubles with each further failure, and varies by
// half.
const firstRetry = 500 * time.Millisecond

// heardAfter returns how long a server must run after an absence until every agent that failed to reach it meanwhile
// has tried again: the longest pause that agents can have come to in that time.
func (r *Area) heardAfter(absence time.Duration) time.Duration {
	enough, pause := surelyHeard*r.Opts.Liveness.Interval, firstRetry
	for failing := pause / 2; failing < absence && pause < enough; failing += pause / 2 {
		pause *= 2
	}
	return min(pause+pause/2, enough)
}

// UntilHeard returns how much longer this server must run until it has received a heartbeat from every live node, in
// whole seconds.
func (r *Area) UntilHeard() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	enough := surelyHeard * r.Opts.Liveness.Interval
	if r.believed.IsZero() {
		return enough
	}
	return max(enough-time.Since(r.believed)+time.Second-1, 0).Truncate(time.Second)
}

// WhySilent returns the status reason for a HEALTHY node that is being forgotten.
func (r *Area) WhySilent(uid model.NodeUID) string {
	if r.Beats.LastSeen(uid).IsZero() {
		return "it has sent no heartbeat since the server started"
	}
	return "its agent stopped"
}

// loadSilence continues the silence that the previous server process observed, if it was saved less than half an
// interval ago. Otherwise nodes may have sent heartbeats that no server recorded, and each gets the whole start-up
// grace.
func (r *Area) loadSilence() {
	at, nodes := r.Store.Silence()
	away := r.Opts.Now().Sub(at)
	if away < 0 || away >= r.Opts.Liveness.Interval/2 {
		return
	}
	for uid, observed := range nodes {
		if n := r.View().NodeByUID(uid); n != nil && n.Live() {
			r.Beats.make(uid).earlier = observed
		}
	}
	r.silent.nodes, r.silent.before = nodes, time.Now().Add(-away)
}

const mostSavedEarly = 1000

// saveEarly saves the silence of nodes between two sweeps while the server is young, because runs that a crash ends
// after seconds would otherwise lose much of it. It returns false when the server is no longer young, or
// when so many nodes are silent that saving them would slow their registrations.
func (r *Area) saveEarly() bool {
	s := &survey{now: time.Now(), view: r.View()}
	r.pulse.Look(s.now)
	r.mu.Lock()
	s.believed = r.believed
	r.mu.Unlock()
	if s.believed.IsZero() || r.pulse.Pending() { // the next sweep begins to count again
		return true
	}
	if s.now.Sub(s.believed) >= r.Opts.Liveness.UnhealthyAfter {
		return false
	}
	r.saveSilence(s)
	r.silent.mu.Lock()
	defer r.silent.mu.Unlock()
	return len(r.silent.nodes) <= mostSavedEarly
}

// saveSilence stores how long nodes have been silent while a server was listening. The sweeper calls it.
func (r *Area) saveSilence(s *survey) {
	r.silent.writing.Lock()
	defer r.silent.writing.Unlock()
	silent, changed := r.observeSilence(s)
	if !changed {
		return
	}
	if err := r.Store.SaveSilence(r.Opts.Now(), silent); err != nil {
		r.Logger.Debug("cannot save the silence of nodes; a restart would give them the whole grace", "err", err)
	}
}

// observeSilence returns the silence to save for the next server process, by node, and whether the store must be
// updated. It leaves out the nodes whose last heartbeat is on time.
//
// If this process has not heard a node yet, and has not run long enough for every agent to try again, only a quarter of
// the time counts. The agent may be alive and pausing between two attempts, and a server that crashes every few seconds
// could miss all of them.
func (r *Area) observeSilence(s *survey) (silent map[model.NodeUID]time.Duration, changed bool) {
	r.silent.mu.Lock()
	r.silent.meanwhile = map[model.NodeUID]bool{}
	expected := len(r.silent.nodes)
	r.silent.mu.Unlock() // each heartbeat, and the commit of each registration, needs it
	silent = make(map[model.NodeUID]time.Duration, expected)
	late := r.Opts.Liveness.Interval * 5 / 4 // a live node has missed a heartbeat then
	enough := r.heardAfter(s.believed.Sub(r.silent.before))
	for n := range s.view.LiveNodes() {
		beat := r.Beats.copyOf(n.UID)
		observed := s.now.Sub(base.Later(beat.at, s.believed))
		switch {
		case !beat.at.IsZero() && observed < late:
		case !beat.at.IsZero() || observed >= enough:
			silent[n.UID] = beat.earlier + observed
		default:
			silent[n.UID] = beat.earlier + observed/shortRunPart
		}
	}
	saved := maps.Clone(silent)
	r.silent.mu.Lock()
	defer r.silent.mu.Unlock()
	for uid := range r.silent.meanwhile {
		delete(silent, uid)
		delete(saved, uid)
	}
	r.silent.meanwhile = nil
	changed = len(silent) > 0 || len(r.silent.nodes) > 0 || len(r.silent.ended) > 0
	r.silent.nodes, r.silent.ended = saved, nil
	return silent, changed
}

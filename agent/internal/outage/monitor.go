package outage

import (
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
)

const (
	// A fault is reported once it has lasted for raiseAfter, and until it has been gone for clearAfter.
	raiseAfter = 15 * time.Second
	clearAfter = 10 * time.Second
	// The pauses after a round of probes with a fault, and after one without.
	faultPause = time.Second
	restPause  = 6 * time.Second
	// doubtTime is the time for which a failed visit that proves nothing waits for further ones.
	doubtTime = time.Minute
)

// Monitor watches one route. Its zero value works, and its methods are safe for concurrent use.
type Monitor struct {
	mu     sync.Mutex
	visits visits

	probing  bool
	thawing  bool          // a frozen replica has woken during the last round, and so has seemed slow
	due      time.Time     // of the next round
	fault    routing.Fault // of the last round
	since    time.Time     // the start of the first round in a row with a fault
	reported routing.Fault
	seen     time.Time // when reported last held
}

// Check returns the fault that has lasted, and starts probes if they are due. Call it about once a second.
func (m *Monitor) Check(now time.Time, replicas func() []Replica) routing.Fault {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.visits.suspect && !m.probing && !now.Before(m.due) {
		m.probing = true
		front, all := m.visits.front, replicas()
		time.AfterFunc(0, func() { m.runRound(now, front, all) })
	}
	switch {
	case m.thawing && m.reported.Cause != "":
		m.seen = now
	case m.fault.Cause != "" && (m.reported.Cause != "" || now.Sub(m.since) >= raiseAfter):
		m.reported = m.fault
		m.seen = now
	case now.Sub(m.seen) >= clearAfter:
		m.reported = routing.Fault{}
	}
	return m.reported
}

func (m *Monitor) runRound(now time.Time, front Front, replicas []Replica) {
	began := time.Now()
	causes := probeAll(front, replicas)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault.Cause == "" {
		m.since = now
	}
	m.probing = false
	wasFrozen := m.fault.Cause == routing.Frozen
	m.fault = m.judgeRound(replicas, causes)
	m.thawing = wasFrozen && m.fault.Cause == routing.Slow
	if m.fault.Cause != "" {
		m.due = now.Add(time.Since(began) + faultPause)
		return
	}
	m.due = now.Add(time.Since(began) + restPause)
	v := &m.visits
	unproven := len(v.broken) > 0 || slices.Contains(causes, routing.Errors)
	v.suspect = v.failedAt.After(began) || unproven && v.excess > 0 && time.Since(v.failedAt) < doubtTime
}

// judgeRound combines the results of probes, one for each replica, with what visitors have got.
func (m *Monitor) judgeRound(replicas []Replica, causes []routing.Cause) routing.Fault {
	if len(replicas) == 0 {
		return routing.Fault{Cause: routing.NoReplica}
	}
	someWork := slices.Contains(causes, "")
	m.visits.frontWorked = m.visits.frontWorked || someWork
	var fault routing.Fault
	failing := 0
	for k, cause := range causes {
		if cause == "" || !someWork && !m.visits.confirm(cause) {
			continue
		}
		failing++
		if fault.Cause == "" || replicas[k].Name() < fault.Replica {
			fault = routing.Fault{Cause: cause, Replica: replicas[k].Name()}
		}
	}
	fault.Partial = failing > 0 && failing < len(causes)
	if failing == 0 && m.visits.confirm(routing.BrokenPages) {
		fault.Cause = routing.BrokenPages
	}
	return fault
}

package outage

import (
	"cmp"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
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
	route  Route
	visits visits
	open   []*Visit

	probing  bool
	thawing  bool          // a frozen replica has woken during the last round, and so has seemed slow
	due      time.Time     // of the next round
	fault    routing.Fault // of the last round
	since    time.Time     // the start of the first round in a row with a fault
	reported routing.Fault
	seen     time.Time // when reported last held
	explains bool      // reported has begun before the tally showed a failure

	status int           // of the front page of the replica in fault
	result routing.Fault // of the last Check
	onset  routing.Onset // of result
}

// SetRoute tells the monitor where its probes may follow redirects.
func (m *Monitor) SetRoute(r Route) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.route = r
}

// Check returns the fault that has lasted, and starts probes if they are due. Call it about once a second.
func (m *Monitor) Check(now time.Time, replicas func() []Replica) routing.Fault {
	m.mu.Lock()
	defer m.mu.Unlock()
	fault := m.findFault(now, replicas)
	if fault != m.result {
		m.onset = m.findOnset(now, fault)
		m.result = fault
	}
	return fault
}

// Onset returns how the fault of the last Check has begun.
func (m *Monitor) Onset() routing.Onset {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.onset
}

// findOnset dates a new fault. One that follows another begins now, because the earlier failures belong to the other,
// which may have been a maintenance.
func (m *Monitor) findOnset(now time.Time, fault routing.Fault) (onset routing.Onset) {
	since := now
	switch {
	case m.result.Cause != "":
	case fault == m.reported: // the requests that have prompted the first failed probe come before it
		prompting := m.visits.tally.sumOfLast(now.Sub(m.since) + restPause + slotTime)
		since = m.since
		if prompting.failed > 0 && prompting.firstSent.Before(since) {
			since = prompting.firstSent
		}
	case m.visits.tally.showsFailure():
		since = m.visits.tally.began
	}
	onset.Since = since.UTC().Truncate(time.Second)
	if fault.Cause == routing.Errors && m.status >= http.StatusInternalServerError {
		onset.Status = m.status
	}
	return onset
}

func (m *Monitor) findFault(now time.Time, replicas func() []Replica) routing.Fault {
	for _, v := range m.open {
		v.sampleProgress(time.Now())
	}
	if m.visits.rejections.toLearn != (Front{}) {
		m.startLearning(replicas())
	}
	m.visits.promptProbe(now)
	if m.visits.suspect && !m.probing && !now.Before(m.due) {
		m.probing = true
		p, all := prober{m.visits.front, m.route, m.completes}, replicas()
		time.AfterFunc(0, func() { m.runRound(now, p, all) })
	}
	m.dampProbes(now)
	m.visits.tally.updateFault(m.reported.Cause != "")
	cause := m.visits.tally.fault
	if m.reported.Cause != "" || m.visits.tally.showsFailure() { // their end must leave no outdated evidence
		m.visits.paths.recoveredAt = time.Now()
	}
	m.visits.paths.updateFault()
	hidesFailure := m.reported.Cause == routing.Maintenance && m.visits.tally.showsFailure()
	if cause != "" && m.visits.hasServed && (m.reported.Cause == "" || hidesFailure) {
		return routing.Fault{Cause: cause, Partial: true}
	}
	if count := m.visits.paths.reported; count > 0 && m.reported.Cause == "" {
		return routing.Fault{Cause: routing.BrokenPages, Partial: true, Paths: count}
	}
	if m.visits.denials.showFault() && m.reported.Cause == "" {
		return routing.Fault{Cause: routing.DeniedPages, Partial: true}
	}
	return m.reported
}

// ForgetFaults is for a route whose app was stopped. The monitor still knows which addresses have worked.
func (m *Monitor) ForgetFaults() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fault, m.reported = routing.Fault{}, routing.Fault{}
	m.visits.suspect = false
	m.visits.rejections = rejections{baseline: m.visits.rejections.baseline}
	m.visits.tally = tally{}
	m.visits.paths = brokenPaths{}
	m.visits.denials = denials{}
}

// dampProbes updates the fault that probes have shown for long enough.
func (m *Monitor) dampProbes(now time.Time) {
	switch {
	case m.thawing && m.reported.Cause != "":
		m.seen = now
	case m.fault.Cause != "" && (m.reported.Cause != "" || now.Sub(m.since) >= raiseAfter):
		if m.reported.Cause == "" {
			m.explains = !m.visits.tally.showsFailure()
		}
		m.reported = m.fault
		m.seen = now
	case m.reported.Cause != "" && now.Sub(m.seen) >= clearAfter:
		m.reported = routing.Fault{}
		stillFails := time.Since(m.visits.tally.failedAt) < clearAfter/2
		if m.explains && !stillFails { // so the outage also ends without visitors
			m.visits.tally = tally{}
		}
	}
}

func (m *Monitor) completes(page addressKey) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.visits.known[page].body.wasPrompt
}

func (m *Monitor) runRound(now time.Time, p prober, replicas []Replica) {
	began := time.Now()
	findings := p.probeAll(replicas)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault.Cause == "" {
		m.since = now
	}
	m.probing = false
	for k, found := range findings {
		findings[k].cause = cmp.Or(found.cause, m.visits.rejections.causeOf(p.Front, found.status))
		m.visits.rejections.learn(p.Front, found.status)
	}
	wasFrozen := m.fault.Cause == routing.Frozen
	m.fault = m.judgeRound(replicas, findings)
	m.thawing = wasFrozen && m.fault.Cause == routing.Slow
	if m.fault.Cause != "" {
		m.due = now.Add(time.Since(began) + faultPause)
		return
	}
	m.due = now.Add(time.Since(began) + restPause)
	v := &m.visits
	unproven := slices.ContainsFunc(findings, func(f finding) bool { return f.cause != "" })
	v.suspect = v.doubtedAt.After(began) || unproven && v.excess > 0 && time.Since(v.doubtedAt) < doubtTime
}

// judgeRound combines the results of probes, one for each replica, with what visitors have got.
func (m *Monitor) judgeRound(replicas []Replica, findings []finding) routing.Fault {
	if len(replicas) == 0 {
		return routing.Fault{Cause: routing.NoReplica}
	}
	someWork := slices.ContainsFunc(findings, func(f finding) bool { return f.cause == "" })
	m.visits.probeWorked = m.visits.probeWorked || someWork
	m.visits.frontKeys = findings[0].pages
	var fault routing.Fault
	failing, inMaintenance := 0, false
	for k, found := range findings {
		if found.cause == "" || !someWork && !m.visits.confirm(found) {
			continue
		}
		if found.cause == routing.Maintenance {
			inMaintenance = true
			continue
		}
		failing++
		if fault.Cause == "" || replicas[k].Name() < fault.Replica {
			fault = routing.Fault{Cause: found.cause, Replica: replicas[k].Name()}
			m.status = found.status
		}
	}
	if failing == 0 && inMaintenance {
		return routing.Fault{Cause: routing.Maintenance, Partial: true}
	}
	fault.Partial = failing > 0 && failing < len(findings)
	return fault
}

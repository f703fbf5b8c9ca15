package outage

import (
	"time"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/internal/net/routing"
)

const (
	// Visitors suffer from a rejection if they get so many more of them than pages. A loop needs more, because most
	// redirects are harmless.
	leastRejections = 2
	leastRedirects  = 5
	// promptPause limits the probes that such visits prompt while the front page works.
	promptPause = 30 * time.Second
	// learnPause is the time between two attempts to get a Baseline.
	learnPause = time.Hour
)

// Baseline is a front page that has worked for a probe. That it works for visitors does not suffice: an API may need a
// header of theirs, and then a stranger's bad requests would confirm the rejection of a probe.
type Baseline struct {
	Front  Front `json:"front"`
	Status int   `json:"status"`
}

// rejections has the evidence that an app turns its visitors away, with 400, 421 or a redirect loop.
type rejections struct {
	baseline             Baseline
	rejected, redirected int // the excess of such visits over served ones
	wantsProbe           bool
	promptedAt           time.Time
	learnAt              time.Time // of the last attempt to get a baseline
	toLearn              Front     // zero: no attempt is due
}

// countRejection notes the status of a visit, and prompts a probe if visitors seem to be turned away.
func (v *visits) countRejection(visit *Visit) {
	r := &v.rejections
	verdict := pagecheck.Classify(visit.status)
	if r.baseline.Status == 0 {
		if isWorthLearning(visit, r.learnAt) {
			r.toLearn = visit.front
		}
		return
	}
	if visit.front != r.baseline.Front || visit.isAuxiliary() {
		return
	}
	switch {
	case verdict == pagecheck.OK:
		r.rejected, r.redirected = max(r.rejected-1, 0), max(r.redirected-1, 0)
		return
	case verdict == pagecheck.Redirected:
		r.redirected = min(r.redirected+1, maxExcess)
	case v.known[visit.key].hasWorked(), v.isFront(visit):
		r.rejected = min(r.rejected+1, maxExcess)
	default:
		return
	}
	r.wantsProbe = r.rejected >= leastRejections || r.redirected >= leastRedirects
}

func isWorthLearning(visit *Visit, lastAttempt time.Time) bool {
	return pagecheck.Works(visit.status) && !visit.front.GRPC && visit.began.Sub(lastAttempt) >= learnPause
}

// promptProbe starts the probes that countRejection has asked for, once they are due.
func (v *visits) promptProbe(now time.Time) {
	r := &v.rejections
	if !r.wantsProbe || now.Sub(r.promptedAt) < promptPause {
		return
	}
	r.wantsProbe, r.promptedAt = false, now
	if !v.suspect && r.baseline.Status != 0 {
		v.suspect, v.excess = true, 0
		v.front = r.baseline.Front
	}
}

// learn updates the baseline with the status of a probe.
func (r *rejections) learn(front Front, status int) {
	switch {
	case front.GRPC:
	case pagecheck.Works(status):
		r.baseline = Baseline{front, status}
	case front == r.baseline.Front && pagecheck.Classify(status) == pagecheck.Denied:
		r.baseline = Baseline{}
	}
}

// causeOf returns the fault of a front page that has worked, if it now rejects both the probe and visitors.
func (r *rejections) causeOf(front Front, status int) routing.Cause {
	if front != r.baseline.Front || pagecheck.Judge(r.baseline.Status, status) != pagecheck.Rejected {
		return ""
	}
	switch isLoop := status == pagecheck.StatusLoop; {
	case isLoop && r.redirected >= leastRedirects:
		return routing.Loop
	case !isLoop && r.rejected >= leastRejections:
		return routing.Rejected
	}
	return ""
}

// startLearning sends the one probe that a working site gets. It needs the monitor's lock.
func (m *Monitor) startLearning(replicas []Replica) {
	r := &m.visits.rejections
	front := r.toLearn
	r.toLearn = Front{}
	if len(replicas) == 0 || m.route.IsAuth {
		return
	}
	r.learnAt = time.Now()
	p := prober{front, m.route, m.completes}
	time.AfterFunc(0, func() {
		found := p.requestFrontPage(replicas[0])
		m.mu.Lock()
		defer m.mu.Unlock()
		r.learn(front, found.status)
	})
}

package outage

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/internal/net/routing"
)

const (
	// maxExcess limits the number of visits that it takes to outweigh earlier ones.
	maxExcess = 20
	// lateFrontTime is the time for which a late answer of the front page explains a probe that has timed out.
	lateFrontTime = 30 * time.Second
)

// visits sums up what the visitors of a route have got.
type visits struct {
	suspect   bool
	doubtedAt time.Time
	excess    int   // of doubtful over served visits, since the route became suspect
	front     Front // as the last served visitor would request it

	hasServed bool // any request, ever
	known     addresses
	// tally counts the failures of known addresses. Until a request is served it counts all, and proves nothing alone.
	tally      tally
	rejections rejections
	paths      brokenPaths
	denials    denials

	frontKeys   []addressKey // the front page, and the pages to which it has redirected the last probe
	probeWorked bool         // ever
	frontLateAt time.Time    // when a visitor last got one of frontKeys later than a probe waits
}

// recordDoubt starts probes after a request that has failed, is slow, or was given up.
func (v *visits) recordDoubt(front Front) {
	if !v.suspect {
		v.suspect = true
		v.excess = 0
	}
	if !v.hasServed {
		v.front = front
	}
	v.excess = min(max(v.excess, -maxExcess)+1, maxExcess)
	v.doubtedAt = time.Now()
}

func (v *visits) recordFailure(visit *Visit, cause routing.Cause) {
	a := v.known[visit.key]
	if visit.hasFailed || v.hasServed && !a.hasWorked() {
		return
	}
	visit.hasFailed = true
	v.tally.addFailure(visit.key, visit.began, cause)
	if a.hasWorked() {
		a.failing = true
		v.known[visit.key] = a
	}
}

// recordErrorStatus continues or ends the streak of server errors at the address of a visit.
func (v *visits) recordErrorStatus(visit *Visit, isServerError bool) {
	if !isServerError {
		delete(v.paths.streaks, visit.key)
	} else if v.known[visit.key].hasServedPage() {
		v.paths.recordError(visit)
	}
}

func (v *visits) recordSuccess(visit *Visit) {
	visit.hung.Store(false)
	v.countRejection(visit)
	recovers := v.rememberAddress(visit)
	wasLate := max(visit.headerAt.Sub(visit.began), visit.longestPause) > pageTimeout
	if wasLate && v.isFront(visit) {
		v.frontLateAt = time.Now()
	}
	if !recovers && v.isIncidental(visit) {
		return
	}
	if !v.hasServed {
		v.hasServed = true
		v.tally = tally{}
	}
	v.front = visit.front
	v.denials = denials{}
	v.excess = max(v.excess-1, -maxExcess)
	v.tally.addSuccess(recovers)
}

// rememberAddress records that the address of a visit works, and reports whether its previous request had failed.
func (v *visits) rememberAddress(visit *Visit) (recovers bool) {
	if v.known == nil {
		v.known = addresses{}
	}
	a := v.known[visit.key]
	if !a.hasWorked() {
		v.known.makeRoom()
	}
	recovers, a.failing = a.failing, false
	a.redirects = pagecheck.IsRedirect(visit.status)
	v.paths.endStreak(visit.key)
	a.successes = min(a.successes, math.MaxUint8-1) + 1
	a.header.recordWait(visit.headerAt.Sub(visit.uploadedAt))
	if visit.download.ended.Load() {
		a.body.recordWait(visit.longestPause)
	}
	v.known[visit.key] = a
	return recovers
}

func (v *visits) isFront(visit *Visit) bool {
	return strings.TrimSuffix(visit.request.URL.Path, "/") == visit.front.Path || slices.Contains(v.frontKeys, visit.key)
}

// isIncidental reports whether a browser also has this success on its way to a page that fails.
func (v *visits) isIncidental(visit *Visit) bool {
	leavesFront := pagecheck.IsRedirect(visit.status) && v.isFront(visit)
	return visit.isAuxiliary() || leavesFront
}

// confirm reports whether visitors suffer from what a probe has found. Some apps have no front page, or one that is a
// long poll.
func (v *visits) confirm(found finding) bool {
	page := v.known[found.pages[len(found.pages)-1]]
	waitInVain := v.excess > 0 && time.Since(v.frontLateAt) > lateFrontTime
	switch found.cause {
	case routing.Slow:
		return v.tally.showsFailure() || waitInVain && (page.header.wasPrompt || v.probeWorked)
	case routing.Stalled:
		return v.tally.showsFailure() || waitInVain
	case routing.Errors, routing.Maintenance:
		isExpected := page.hasWorked() || v.probeWorked || !v.hasServed
		return v.tally.showsFailure() || v.excess > 1 && isExpected
	}
	return true
}

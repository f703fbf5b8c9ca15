package outage

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
)

const (
	slotTime = 5 * time.Second
	maxSlots = 16
	// A fault needs leastFailures in leastSlots, over at least failTime. On a quiet site they may take up to quietTime.
	leastFailures = 10
	leastSlots    = 4
	failTime      = time.Minute
	quietTime     = 5 * time.Minute
	// nearlyAll is the number of failures for each success from which nearly all requests fail.
	nearlyAll = 9
	// manyAddresses is the number of failing addresses from which it suffices that most requests fail.
	manyAddresses = 3
	// A fault without new evidence ends after evidenceTime. For unconfirmedTime, the route then reports that.
	evidenceTime    = 10 * time.Minute
	unconfirmedTime = 2 * time.Minute
)

// slot counts the results of a span of time.
type slot struct {
	began          time.Time
	served, failed int
	announced      int          // the failures that were maintenance
	firstSent      time.Time    // when the oldest failed request began
	keys           []addressKey // of failed requests; at most manyAddresses
}

func (s *slot) add(other slot) {
	if other.failed > 0 && (s.failed == 0 || other.firstSent.Before(s.firstSent)) {
		s.firstSent = other.firstSent
	}
	s.served += other.served
	s.failed += other.failed
	s.announced += other.announced
	for _, key := range other.keys {
		if len(s.keys) < manyAddresses && !slices.Contains(s.keys, key) {
			s.keys = append(s.keys, key)
		}
	}
}

// tally has the recent results of the requests that count, and the fault that they show.
type tally struct {
	slots       []slot // oldest first; a time without requests has none
	failedAt    time.Time
	lastCause   routing.Cause // of the last failure that was no maintenance
	recoveredAt time.Time     // when an address last worked after it had failed

	fault    routing.Cause
	provenAt time.Time
	began    time.Time // of the first request that has shown the fault
}

// currentSlot returns the slot for a result.
func (t *tally) currentSlot(now time.Time) *slot {
	if len(t.slots) == 0 || now.Sub(t.slots[len(t.slots)-1].began) >= slotTime {
		if len(t.slots) == maxSlots {
			t.slots = slices.Delete(t.slots, 0, 1)
		}
		t.slots = append(t.slots, slot{began: now})
	}
	return &t.slots[len(t.slots)-1]
}

func (t *tally) addSuccess(recovers bool) {
	if len(t.slots) == 0 && t.fault == "" {
		return
	}
	now := time.Now()
	t.currentSlot(now).served++
	if recovers {
		t.recoveredAt = now
	}
}

func (t *tally) addFailure(key addressKey, sent time.Time, cause routing.Cause) {
	one := slot{failed: 1, firstSent: sent, keys: []addressKey{key}}
	if cause == routing.Maintenance {
		one.announced = 1
	} else {
		t.lastCause = cause
	}
	t.failedAt = time.Now()
	t.currentSlot(t.failedAt).add(one)
}

// sumOfLast returns the results of a time before now.
func (t *tally) sumOfLast(span time.Duration) (sum slot) {
	for _, s := range t.slots {
		if time.Since(s.began) <= span {
			sum.add(s)
		}
	}
	return sum
}

// findFault judges the shortest recent time that has enough failures. It also returns when the first of them was sent.
func (t *tally) findFault() (cause routing.Cause, began time.Time) {
	var sum slot
	failing := 0
	for _, s := range slices.Backward(t.slots) {
		if time.Since(s.began) > quietTime {
			break
		}
		sum.add(s)
		failing += min(s.failed, 1)
		if sum.failed < leastFailures || failing < leastSlots || t.failedAt.Sub(sum.firstSent) < failTime {
			continue
		}
		isWidespread := len(sum.keys) == manyAddresses && sum.failed > sum.served
		switch {
		case sum.failed < nearlyAll*sum.served && !isWidespread:
			return "", began
		case 2*sum.announced > sum.failed:
			return routing.Maintenance, sum.firstSent
		}
		return t.lastCause, sum.firstSent
	}
	return "", began
}

// hasRecovered reports whether an address that has failed works again, and others no longer outweigh it.
func (t *tally) hasRecovered() bool {
	if t.recoveredAt.After(t.failedAt) && time.Since(t.failedAt) >= clearAfter {
		return true
	}
	recent := t.sumOfLast(2 * clearAfter)
	return time.Since(t.recoveredAt) < clearAfter && recent.served > 2*recent.failed
}

func (t *tally) showsFailure() bool { return t.fault != "" && t.fault != routing.Unconfirmed }

// updateFault begins, changes or ends the fault. It does not expire while a probe fails.
func (t *tally) updateFault(probeFails bool) {
	if t.fault == "" && time.Since(t.failedAt) > quietTime || t.fault != "" && t.hasRecovered() {
		*t = tally{}
		return
	}
	found, began := t.findFault()
	recent := t.sumOfLast(failTime)
	changesKind := (found == routing.Maintenance) != (t.fault == routing.Maintenance)
	switch {
	case found != "" && (!t.showsFailure() || changesKind):
		t.fault, t.provenAt, t.began = found, t.failedAt, began
	case t.fault == "":
	case t.showsFailure() && (probeFails || recent.failed > recent.served):
		t.provenAt = time.Now()
	case time.Since(t.provenAt) < evidenceTime:
	case t.fault == routing.Maintenance, time.Since(t.provenAt) >= evidenceTime+unconfirmedTime:
		t.fault = ""
	default:
		t.fault = routing.Unconfirmed
	}
}

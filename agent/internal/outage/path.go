package outage

import (
	"maps"
	"net/url"
	"time"
)

const (
	// manyPaths is the number of failing paths that make a fault, whatever their share of the requests.
	manyPaths = 5
	// maxStreaks limits the failing addresses that a route follows.
	maxStreaks = 256
)

// streak is an unbroken run of server errors at an address that used to give 2xx.
type streak struct {
	path        addressKey // without the method and the query
	first, last time.Time
}

func (s streak) isLasting() bool { return s.last.Sub(s.first) >= failTime }

// brokenPaths finds the parts of a site that fail while most of its requests succeed.
type brokenPaths struct {
	streaks map[addressKey]streak
	// recoveredAt is the end of the last lasting streak. The others then need a new failure: one repair usually cures
	// them all, and a rare page may not be visited again.
	recoveredAt time.Time
	reported    int // the highest count of the present fault; 0 for none
	provenAt    time.Time
}

func (b *brokenPaths) recordError(visit *Visit) {
	s, isKnown := b.streaks[visit.key]
	if !isKnown && len(b.streaks) >= maxStreaks {
		return
	}
	s.last = time.Now()
	if !isKnown {
		s.first = s.last
		s.path = keyOf("", "", &url.URL{Path: visit.request.URL.Path})
	}
	if b.streaks == nil {
		b.streaks = map[addressKey]streak{}
	}
	b.streaks[visit.key] = s
}

func (b *brokenPaths) endStreak(key addressKey) {
	if b.streaks[key].isLasting() {
		b.recoveredAt = time.Now()
	}
	delete(b.streaks, key)
}

// updateFault begins or ends the fault.
func (b *brokenPaths) updateFault() {
	maps.DeleteFunc(b.streaks, func(_ addressKey, s streak) bool { return time.Since(s.last) >= evidenceTime })
	paths := map[addressKey]bool{}
	for _, s := range b.streaks {
		if s.isLasting() && s.last.After(b.recoveredAt) {
			paths[s.path] = true
		}
	}
	if len(paths) >= manyPaths {
		b.reported, b.provenAt = max(b.reported, len(paths)), time.Now()
	} else if time.Since(b.provenAt) >= clearAfter {
		b.reported = 0
	}
}

// export returns the hashes of the paths behind a fault, by address.
func (b *brokenPaths) export() map[uint32]uint32 {
	if b.reported == 0 {
		return nil
	}
	paths := map[uint32]uint32{}
	for key, s := range b.streaks {
		if s.isLasting() {
			paths[uint32(key)] = uint32(s.path)
		}
	}
	return paths
}

func restoreBrokenPaths(paths map[uint32]uint32, now time.Time) brokenPaths {
	b := brokenPaths{streaks: map[addressKey]streak{}}
	for key, path := range paths {
		b.streaks[addressKey(key)] = streak{path: addressKey(path), first: now.Add(-failTime), last: now}
	}
	b.updateFault()
	return b
}

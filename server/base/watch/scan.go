package watch

import (
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Scan evaluates a Spec for all followers that share it, so that a thousand equal subscriptions match each change of
// the ring once. It works only when a follower asks for changes, or when its Dispatcher visits it.
//
// It caches the matches of one range of revisions. The range grows forward with new changes, grows backward for a
// follower that is further behind, and loses its oldest part as the ring does. Matches among older changes, which come
// from the log, are not cached. Only the matches that a Dispatcher has found by their labels outlast the ring, for
// keepMatchesFor.
type Scan struct {
	hub  *Hub
	id   int64
	spec Spec

	label label  // under which its Dispatcher has filed it
	wake  func() // see Dispatcher.Scan

	deriving sync.Mutex // held while the consequences of a change are computed, so that followers wait and share them

	mu       sync.Mutex
	history  uint64
	from     int64 // revisions in (from, to] have been evaluated
	to       model.Position
	hits     []hit // in ascending order
	buffer   []*model.Change
	complete int64 // hits has all matches after this revision, also if the ring has lost other changes
	news     bool  // followers may have something to do that advance has not reported
	unstored int   // the number of such changes at the last advance

	dispatcher *Dispatcher // may be nil
	visited    mark        // the head when the scan began, or at the dispatcher's last visit
}

type hit struct {
	change  *model.Change
	deliver bool
	left    bool
	derives bool // it may have consequences
	// keptUntil is the time until which the match stays cached although the ring has lost its change. It may be zero.
	keptUntil time.Time
}

// keepMatchesFor is the time in which followers can take their part of a large commit without reading the log.
const keepMatchesFor = 10 * time.Second

// Scan returns a scan that followers of the same Spec can share.
func (h *Hub) Scan(spec Spec) *Scan {
	s := h.snapshot()
	return &Scan{
		hub:      h,
		id:       h.lastScan.Add(1),
		spec:     spec,
		history:  s.history,
		from:     s.head.Revision,
		to:       s.head,
		complete: s.head.Revision,
		visited:  s.headMark(),
	}
}

// advance evaluates the newest changes. It reports whether followers may have an item or an error that they did not
// have at the last call. related may be nil.
func (s *Scan) advance(at state, related *relatedChanges) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passUnrelated()
	s.visited = at.headMark()
	switch {
	case s.history != at.history:
		s.restart(at.history, at.head)
	case related != nil && s.label != (label{}) && s.to.Revision >= related.after:
		s.forwardOver(at, related.of(s.label))
	case s.to.Revision+1 < at.oldest || !s.forward(at):
		s.restart(at.history, at.head)
	}
	s.forget(at.oldest)
	news := s.news || s.unstored != at.unstored.end()
	s.unstored = at.unstored.end()
	s.news = false
	return news
}

// restart empties the cache, and continues after a position.
func (s *Scan) restart(history uint64, after model.Position) {
	s.history, s.from, s.complete, s.to, s.hits, s.news = history, after.Revision, after.Revision, after, nil, true
}

// skip moves a position past the changes that are known not to match.
//
// A follower with a narrow filter may not be asked for an item while thousands of other changes pass, so its position
// falls out of the ring, or even below the floor. It has missed nothing. Without skip, it would have to read all those
// changes from the log, or would end with COMPACTED.
//
// It also returns the next match, if it knows that.
func (s *Scan) skip(history uint64, pos model.Position) (model.Position, hit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passUnrelated()
	if s.history != history || pos.Revision < s.complete || pos.Revision >= s.to.Revision {
		return pos, hit{}
	}
	found := s.firstAfter(pos.Revision)
	if found.change == nil {
		return s.to, hit{}
	}
	return later(pos, model.Position{Revision: found.change.Revision - 1}), found // that match follows, with its tag
}

// firstAfter returns the first cached match after a revision, or the zero value.
func (s *Scan) firstAfter(revision int64) hit {
	i, _ := slices.BinarySearchFunc(s.hits, revision+1, func(h hit, revision int64) int {
		return int(h.change.Revision - revision)
	})
	if i == len(s.hits) {
		return hit{}
	}
	return s.hits[i]
}

func (h hit) position() model.Position {
	return model.Position{Revision: h.change.Revision, Tag: h.change.Batch}
}

// next returns the first match after a position, and its source. If there is none, it returns the position up to which
// there is no match. ErrBehind: a block of the log must be loaded first.
func (s *Scan) next(at state, pos model.Position) (hit, Source, model.Position, error) {
	if pos.Revision < at.floor.Revision || pos.Revision+1 < at.oldest {
		var found hit
		if pos, found = s.skip(at.history, pos); found.change != nil && found.change.Revision < at.oldest {
			return found, FromRing, found.position(), nil
		}
	}
	for {
		switch {
		case pos.Revision < at.floor.Revision:
			return hit{}, "", pos, at.compacted("revision %d is older than the log, which begins after %d",
				pos.Revision, at.floor.Revision)
		case pos.Revision >= at.head.Revision:
			return hit{}, "", pos, nil
		case pos.Revision+1 >= at.oldest:
			found, upTo, ok := s.window(at, pos.Revision)
			if ok {
				return found, FromRing, upTo, nil
			}
			// The ring no longer has the revision: read the state again.
			history := at.history
			if at = s.hub.snapshot(); at.history != history {
				return hit{}, "", pos, at.replaced()
			}
			continue
		}
		block := s.hub.blocks.after(at.history, pos.Revision)
		if len(block) == 0 {
			return hit{}, "", pos, ErrBehind
		}
		for _, c := range block {
			pos = model.Position{Revision: c.Revision, Tag: c.Batch}
			if found, ok := s.evaluate(c); ok {
				return found, FromLog, pos, nil
			}
		}
	}
}

// window returns the first match after a revision from the cache, and its position. It first extends the cache to cover
// all changes from that revision to the head. Without a match, it returns the end of the cache. It returns false if the
// ring no longer has the required changes.
func (s *Scan) window(at state, after int64) (hit, model.Position, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.passUnrelated()
	if s.history != at.history || s.to.Revision+1 < at.oldest {
		// The cache belongs to another history, or the ring has lost changes after it.
		s.restart(at.history, model.Position{Revision: after})
	}
	if !s.forward(at) || !s.backward(after) {
		return hit{}, model.Position{}, false
	}
	s.forget(at.oldest)
	if found := s.firstAfter(after); found.change != nil {
		return found, found.position(), true
	}
	return hit{}, s.to, true
}

// forwardOver is forward for a list of changes that has all which can match.
func (s *Scan) forwardOver(at state, changes []*model.Change) {
	keptUntil := time.Now().Add(keepMatchesFor)
	for _, change := range changes {
		if change.Revision <= s.to.Revision {
			continue
		}
		if found, ok := s.evaluate(change); ok {
			found.keptUntil = keptUntil
			s.hits, s.news = append(s.hits, found), true
		}
	}
	s.to = later(s.to, at.head)
}

// forward evaluates the changes that were published since the last call.
func (s *Scan) forward(at state) bool {
	if s.to.Revision >= at.head.Revision {
		return true
	}
	matches, ok := s.match(s.to.Revision, at.head.Revision)
	if ok {
		s.hits = append(s.hits, matches...)
		s.to, s.news = at.head, s.news || len(matches) > 0
	}
	return ok
}

// backward evaluates earlier changes, for a follower that is further behind.
func (s *Scan) backward(after int64) bool {
	if after >= s.from {
		return true
	}
	matches, ok := s.match(after, s.from)
	if ok {
		s.hits = append(matches, s.hits...)
		s.from, s.complete = after, min(s.complete, after)
	}
	return ok
}

func (s *Scan) match(after, upTo int64) ([]hit, bool) {
	var ok bool
	s.buffer, ok = s.hub.copyRing(s.buffer[:0], s.history, after, upTo)
	defer func() {
		clear(s.buffer)
		if cap(s.buffer) > blockSize {
			s.buffer = nil
		}
	}()
	if !ok {
		return nil, false
	}
	var matches []hit
	for _, c := range s.buffer {
		if found, ok := s.evaluate(c); ok {
			matches = append(matches, found)
		}
	}
	return matches, true
}

// forget deletes the matches that are no longer in the ring, to free their memory. It spares those that are to be kept
// for a while, up to as many as the ring holds. It notes the last deleted match in complete, so that skip never moves a
// follower past a match that the follower has not seen.
func (s *Scan) forget(oldest int64) {
	count := 0
	for _, h := range s.hits {
		isKept := len(s.hits)-count <= len(s.hub.ring) && time.Now().Before(h.keptUntil)
		if h.change.Revision >= oldest || isKept {
			break
		}
		s.complete = h.change.Revision
		count++
	}
	s.hits = slices.Delete(s.hits, 0, count)
	s.from = max(s.from, oldest-1)
}

// tidy is forget for a scan that no change has visited for a while.
func (s *Scan) tidy(at state) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.history == at.history && s.to.Revision+1 >= at.oldest {
		s.forget(at.oldest)
	}
}

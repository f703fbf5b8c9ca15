package watch

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/muster-cloud/muster/model"
)

// Dispatcher matches new changes against many scans, and wakes the followers of those that have news. Its methods are
// safe for concurrent use.
//
// A thousand teams may each watch their own services, and a change concerns one of them. So the dispatcher files a scan
// with Spec.Labels under one of those labels, and visits it only for a change that bears on that label. The other scans
// cost that change nothing. A scan that was passed over moves on when it is next used; see Scan.passUnrelated.
//
// One commit may change the services of all teams. A scan then evaluates only its own part of that commit, and keeps its
// matches even if the commit is larger than the ring. Otherwise each follower would read the whole commit from the log.
type Dispatcher struct {
	hub *Hub

	dispatching sync.Mutex // held during Dispatch
	unstored    int        // the number of such changes at the last Dispatch
	through     atomic.Pointer[mark]

	mu      sync.Mutex
	byLabel map[label][]*Scan // the zero label has the scans that need every change
	unread  *commit           // the first one since the last Dispatch; nil while no scan has a label
}

// Labeler returns the labels of the objects on which a change bears: one set for each object, and two if the change has
// relabeled it. isGeneral means that the change can bear on objects with any labels.
type Labeler func(*model.Change) (labels []model.Map, isGeneral bool)

type label struct{ name, value string }

// mark is a position in a history.
type mark struct {
	history uint64
	model.Position
}

func (s state) headMark() mark { return mark{s.history, s.head} }

// SetLabeler lets dispatchers make use of Spec.Labels. Without a labeler, each change is general.
func (h *Hub) SetLabeler(labeler Labeler) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.labeler = labeler
}

// NewDispatcher returns a dispatcher without scans. Call Dispatch after each change of the hub.
func (h *Hub) NewDispatcher() *Dispatcher {
	d := &Dispatcher{hub: h, byLabel: map[label][]*Scan{}}
	d.through.Store(&mark{})
	return d
}

// Scan is Hub.Scan, but Dispatch calls wake whenever followers may have a new item or an error. So they need to call
// Next only then, and when PROGRESS is due. wake must not block. Call Remove when the last follower has ended.
func (d *Dispatcher) Scan(spec Spec, wake func()) *Scan {
	d.mu.Lock()
	defer d.mu.Unlock()
	scan := d.hub.Scan(spec) // under the lock, so that it begins after the changes that were dispatched without it
	scan.dispatcher, scan.wake, scan.label = d, wake, d.rarestLabel(spec.Labels)
	d.byLabel[scan.label] = append(d.byLabel[scan.label], scan)
	return scan
}

// rarestLabel returns the label with the fewest scans. If each team watches env=prod and its own team label, only the
// first of their scans can end up under env=prod. The caller holds d.mu.
func (d *Dispatcher) rarestLabel(labels model.Map) (rarest label) {
	for name, value := range labels {
		candidate := label{name, value}
		if rarest == (label{}) || len(d.byLabel[candidate]) < len(d.byLabel[rarest]) {
			rarest = candidate
		}
	}
	return rarest
}

// Remove ends the dispatching to a scan. The scan stays usable, like one from Hub.Scan.
func (d *Dispatcher) Remove(scan *Scan) {
	scan.mu.Lock()
	scan.dispatcher = nil
	scan.mu.Unlock()

	d.mu.Lock()
	defer d.mu.Unlock()
	d.byLabel[scan.label] = slices.DeleteFunc(d.byLabel[scan.label], func(other *Scan) bool { return other == scan })
	if len(d.byLabel[scan.label]) == 0 {
		delete(d.byLabel, scan.label)
	}
	if !d.hasLabels() {
		d.unread = nil // nobody may call Dispatch for a long time
	}
}

// hasLabels reports whether any scan is filed under a label. The caller holds d.mu.
func (d *Dispatcher) hasLabels() bool {
	_, hasPlainScans := d.byLabel[label{}]
	if hasPlainScans {
		return len(d.byLabel) > 1
	}
	return len(d.byLabel) > 0
}

// Dispatch matches the changes since its last call, and wakes the followers that they concern.
func (d *Dispatcher) Dispatch() {
	d.dispatching.Lock()
	defer d.dispatching.Unlock()
	at, related := d.readChanges()
	for _, scan := range d.concernedScans(at, related) {
		if scan.advance(at, related) {
			scan.wake()
		}
	}
	d.unstored = at.unstored.end()
	d.through.Store(new(at.headMark())) // last, because it lets scans pass these changes unseen
}

// readChanges returns the state of the hub, and the changes since the last Dispatch by their labels. In doubt, as when
// some of those changes were never published, the changes are nil, and each scan has to evaluate all.
func (d *Dispatcher) readChanges() (state, *relatedChanges) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.hasLabels() {
		return d.hub.snapshot(), nil
	}
	labeler, through := d.hub.currentLabeler(), d.through.Load()
	at, changes, unread, isComplete := d.hub.readCommits(d.unread, through.Revision)
	d.unread = unread
	if !isComplete || labeler == nil || through.history != at.history {
		return at, nil
	}
	isWatched := func(one label) bool { return len(d.byLabel[one]) > 0 }
	return at, relate(through.Revision, changes, labeler, isWatched)
}

// concernedScans returns the scans that have to evaluate the changes since the last Dispatch. related may be nil.
func (d *Dispatcher) concernedScans(at state, related *relatedChanges) (scans []*Scan) {
	d.mu.Lock()
	defer d.mu.Unlock()
	// Each scan gets a visit for each turn of the ring, so that it frees the matches which the ring has lost.
	turn := int64(len(d.hub.ring))
	hasTurned := at.head.Revision/turn != d.through.Load().Revision/turn
	if related == nil || len(related.general) > 0 || hasTurned || d.unstored != at.unstored.end() {
		for _, filed := range d.byLabel {
			scans = append(scans, filed...)
		}
		return scans
	}
	for changed := range related.byLabel {
		scans = append(scans, d.byLabel[changed]...)
	}
	return append(scans, d.byLabel[label{}]...)
}

func (h *Hub) currentLabeler() Labeler {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.labeler
}

// passUnrelated moves a scan past the changes for which its dispatcher has not visited it. Those changes can't match,
// so the scan has no gap, even if they have left the ring or the log. The caller holds s.mu.
func (s *Scan) passUnrelated() {
	if s.dispatcher == nil {
		return
	}
	through := s.dispatcher.through.Load()
	isSameHistory := s.history == through.history && s.history == s.visited.history
	if isSameHistory && s.to.Revision >= s.visited.Revision {
		s.to = later(s.to, through.Position)
	}
}

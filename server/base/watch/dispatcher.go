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
type Dispatcher struct {
	hub *Hub

	dispatching sync.Mutex // held during Dispatch
	unstored    int        // the number of such changes at the last Dispatch
	through     atomic.Pointer[mark]

	mu      sync.Mutex
	byLabel map[label][]*Scan // the zero label has the scans that need every change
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
}

// Dispatch matches the changes since its last call, and wakes the followers that they concern.
func (d *Dispatcher) Dispatch() {
	d.dispatching.Lock()
	defer d.dispatching.Unlock()
	at := d.hub.snapshot()
	for _, scan := range d.concernedScans(at) {
		if scan.advance(at) {
			scan.wake()
		}
	}
	d.unstored = at.unstored.end()
	d.through.Store(new(at.headMark())) // last, because it lets scans pass these changes unseen
}

// concernedScans returns the scans that have to evaluate the changes since the last Dispatch.
func (d *Dispatcher) concernedScans(at state) (scans []*Scan) {
	d.mu.Lock()
	defer d.mu.Unlock()
	labels, isGeneral := d.changedLabels(at)
	if isGeneral {
		for _, filed := range d.byLabel {
			scans = append(scans, filed...)
		}
		return scans
	}
	for changed := range labels {
		scans = append(scans, d.byLabel[changed]...)
	}
	return append(scans, d.byLabel[label{}]...)
}

// changedLabels returns the labels on which the changes since the last Dispatch bear. In doubt, as when the ring has
// lost some of those changes, they count as general. The caller holds d.mu.
func (d *Dispatcher) changedLabels(at state) (_ map[label]bool, isGeneral bool) {
	_, hasPlainScans := d.byLabel[label{}]
	hasOnlyPlainScans := hasPlainScans && len(d.byLabel) == 1
	labeler, through := d.hub.currentLabeler(), d.through.Load()
	if hasOnlyPlainScans || labeler == nil || through.history != at.history || d.unstored != at.unstored.end() {
		return nil, true
	}
	// Each scan gets a visit for each turn of the ring, so that it frees the matches which the ring has lost.
	if turn := int64(len(d.hub.ring)); at.head.Revision/turn != through.Revision/turn {
		return nil, true
	}
	changes, isInRing := d.hub.copyRing(nil, at.history, through.Revision, at.head.Revision)
	if !isInRing {
		return nil, true
	}
	changed := map[label]bool{}
	for _, change := range changes {
		sets, isGeneral := labeler(change)
		if isGeneral {
			return nil, true
		}
		for _, set := range sets {
			for name, value := range set {
				changed[label{name, value}] = true
			}
		}
	}
	return changed, false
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

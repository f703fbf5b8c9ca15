package watch

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/model"
)

// progressAfter is the time without events after which PROGRESS is sent.
const progressAfter = time.Minute

// ErrBehind is returned by Next when changes must be read from the log: call Load, then Next again.
var ErrBehind = errors.New("changes must be loaded from the log first")

// Item is the next item of a follower. Call Event only if an event is needed; payloads that are shared between
// subscriptions need none.
type Item struct {
	Type     model.EventType // empty: nothing is due
	Change   *model.Change   // nil on SYNCED and PROGRESS
	Left     bool
	Position model.Position // position after the item; for PRESENT, the position of the snapshot
	Source   Source         // only for CHANGE
	Epoch    string
	// Serial identifies a derived event. Followers of one scan that get the same event get the same number, so that they
	// can share its encoding. It is 0 for all other items.
	Serial int64

	severity model.Severity // only of a Consequence
}

// Event returns the event of the item. SYNCED and PROGRESS get the time now. The event of a problem has the kind and
// the id of its subject.
func (i Item) Event(now time.Time) *model.Event {
	e := &model.Event{Change: i.Change, Type: i.Type, Left: i.Left, DerivedSeverity: i.severity}
	if i.Type != model.EventPresent {
		e.Resume = &model.Cursor{Epoch: i.Epoch, Position: i.Position}
	}
	if e.Change == nil {
		e.Change = &model.Change{Revision: i.Position.Revision, Epoch: i.Epoch, Batch: i.Position.Tag, At: now.UTC()}
	} else if p := e.Problem(); p != nil {
		e.Change = new(*e.Change)
		e.Kind, e.ObjectID = p.Kind, p.SubjectID
	}
	return e
}

// phase is the phase of a subscription.
type phase int

const (
	presenting phase = iota // sends the present state
	replaying               // sends missed changes
	live
)

// Follower is the position of one subscription. It is not safe for concurrent use.
type Follower struct {
	scan    *Scan
	history uint64
	pos     model.Position
	target  model.Position // position at which SYNCED is due
	phase   phase
	present func() (*model.Change, bool)
	last    time.Time // time of the last item

	unstored int             // the number of the next such change to examine
	early    []*model.Change // those that it has delivered, until the log has them
	derived  derivation      // the consequences of the change at pos that it has yet to deliver
}

// Follow begins a subscription on a shared scan: after the cursor r.Since, with the present state, or now. COMPACTED:
// it cannot resume from the cursor.
func (s *Scan) Follow(ctx context.Context, r Request) (*Follower, error) {
	if r.Since == nil && s.spec.CheckStart != nil {
		if err := s.spec.CheckStart(); err != nil {
			return nil, err
		}
	}
	f := &Follower{scan: s, phase: replaying, last: time.Now()}
	at := s.hub.snapshot()
	f.history, f.pos, f.target = at.history, at.head, at.head
	switch {
	case r.Since != nil:
		pos, err := s.hub.Check(ctx, *r.Since)
		if err != nil {
			return nil, err
		}
		f.pos = pos
		f.target = later(pos, at.head)
		if err := f.deriveAgain(ctx); err != nil {
			return nil, err
		}
	case r.Initial && s.spec.Snapshot != nil:
		f.pos, f.present = s.spec.Snapshot()
		f.target = f.pos
		f.phase = presenting
	}
	return f, nil
}

// Next returns the next item without waiting. The item has no type when nothing is due. ErrBehind: call Load first.
// After any other error the follower has ended.
func (f *Follower) Next(now time.Time) (Item, error) {
	at := f.scan.hub.snapshot()
	if at.history != f.history {
		return Item{}, at.replaced()
	}
	if f.phase == presenting {
		if c, ok := f.present(); ok {
			f.last = now
			return Item{Type: model.EventPresent, Change: c, Position: f.pos, Epoch: at.epoch}, nil
		}
		f.present, f.phase = nil, replaying
	}
	for {
		item, isSkipped, err := f.step(at, now)
		if !isSkipped {
			return item, err
		}
	}
}

// step moves the follower on by at most one match. isSkipped means that this match is not to be delivered, and that the
// caller should call step again. Of the items that are due, it returns the first in this order:
//
//  1. a derived event of the last change, so that no later cursor overtakes it
//  2. SYNCED, once the follower has reached the head that it found when it began
//  3. the next matching change of the log
//  4. a change that could not be committed; see Hub.SetUnstored
//  5. PROGRESS, if nothing was sent for a while
//
// A match is skipped if it only causes derived events, or if the follower has sent it already, before it was stored.
func (f *Follower) step(at state, now time.Time) (_ Item, isSkipped bool, _ error) {
	if len(f.derived.events) > 0 {
		f.last = now
		return f.takeDerived(at.epoch), false, nil
	}
	if f.phase == replaying && f.pos.Revision >= f.target.Revision {
		return f.synced(at, now), false, nil
	}
	found, source, upTo, err := f.scan.next(at, f.pos)
	if err != nil {
		f.pos = upTo
		return Item{}, false, err
	}
	if f.phase == replaying && (found.change == nil || upTo.Revision > f.target.Revision) {
		f.pos = f.target
		return f.synced(at, now), false, nil
	}
	if reason := f.scan.interruption(found.change); reason != "" {
		return Item{}, false, at.interrupted(upTo, reason)
	}
	f.pos = upTo
	if found.derives {
		f.derived = f.scan.sharedDerivation(found.change)
	}
	if found.change == nil {
		found.change, source = f.nextUnstored(at.unstored), FromMemory
	} else if !found.deliver || f.takeEarly(found.change) {
		return Item{}, true, nil
	}
	if found.change != nil {
		f.last = now
		return Item{
			Type:     model.EventChange,
			Change:   found.change,
			Left:     found.left,
			Position: upTo,
			Source:   source,
			Epoch:    at.epoch,
		}, false, nil
	}
	if now.Sub(f.last) >= progressAfter {
		f.scan.tidy(at)
		f.last = now
		return Item{Type: model.EventProgress, Position: f.pos, Epoch: at.epoch}, false, nil
	}
	return Item{}, false, nil
}

func (f *Follower) synced(at state, now time.Time) Item {
	f.phase, f.last = live, now
	return Item{Type: model.EventSynced, Position: f.pos, Epoch: at.epoch}
}

// Load reads the changes that Next needs after ErrBehind. It waits for the log. Don't call Next at the same time.
// UNAVAILABLE: the log cannot be read.
func (f *Follower) Load(ctx context.Context) error {
	return f.scan.hub.load(ctx, f.history, f.pos.Revision)
}

// Due returns when PROGRESS is due if no other item comes before.
func (f *Follower) Due() time.Time { return f.last.Add(progressAfter) }

func later(a, b model.Position) model.Position {
	if a.Revision > b.Revision {
		return a
	}
	return b
}

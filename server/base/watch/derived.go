package watch

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// Deriver finds the consequences of changes for other objects. Followers send them right after their cause, with its
// cursor. One that resumes from that cursor may have missed some, and gets them all again.
type Deriver interface {
	// HasConsequences reports whether Consequences has to be asked about a change, which need not match the Spec.
	HasConsequences(*model.Change) bool
	// Consequences returns the events that follow a change. For nil, it returns all that any change could have.
	Consequences(*model.Change) []Consequence
}

// Consequence is an event that is derived from a change.
type Consequence struct {
	Change   *model.Change // generated for the followers of one scan
	Severity model.Severity
	Left     bool
}

// derivation holds the consequences of one change.
type derivation struct {
	events []Consequence
	serial int64 // the Item.Serial of events[0]; the others follow
}

// derivationKey identifies the consequences of one change for one scan.
type derivationKey struct {
	scan  int64
	cause model.Position
}

// maxSharedConsequences limits the derived events that the hub keeps for all scans together, and so their memory.
const maxSharedConsequences = 32_768

// sharedDerivation returns the consequences of a change, and computes them only for the first follower that asks. A
// later follower therefore gets objects as they were at that time. That is safe, because every later change follows
// with its own consequences.
func (s *Scan) sharedDerivation(cause *model.Change) derivation {
	key := derivationKey{scan: s.id, cause: model.Position{Revision: cause.Revision, Tag: cause.Batch}}
	s.deriving.Lock()
	defer s.deriving.Unlock()
	if known, ok := s.hub.derivations.Get(key); ok {
		return known
	}
	derived := s.derive(cause, cause.Revision)
	return s.hub.derivations.Put(key, derived, 1+len(derived.events))
}

// derive computes the consequences of a change, which is nil if it is unknown, and gives them a revision.
func (s *Scan) derive(cause *model.Change, revision int64) derivation {
	events := s.spec.Deriver.Consequences(cause)
	for _, event := range events {
		event.Change.Revision = revision
	}
	count := int64(len(events))
	return derivation{events: events, serial: s.hub.lastSerial.Add(count) - count + 1}
}

// evaluate returns what a change means to followers; false: nothing.
func (s *Scan) evaluate(c *model.Change) (hit, bool) {
	h := hit{change: c}
	h.deliver, h.left = s.spec.Match(c)
	h.derives = s.spec.Deriver != nil && s.spec.Deriver.HasConsequences(c)
	if h.deliver && s.spec.Describe != nil {
		h.change = s.spec.Describe(c)
	}
	return h, h.deliver || h.derives || s.interruption(c) != ""
}

// interruption asks Spec.Interrupts about a change, which may be nil.
func (s *Scan) interruption(c *model.Change) string {
	if c == nil || s.spec.Interrupts == nil {
		return ""
	}
	return s.spec.Interrupts(c)
}

// deriveAgain queues the consequences of the change at which a follower resumes. Derived events have the cursor of
// their cause, so the cursor doesn't say how many of them the client received before it lost its connection. The
// follower therefore sends them all again. If the cause is not available, it sends everything that any change could
// have caused.
func (f *Follower) deriveAgain(ctx context.Context) error {
	deriver := f.scan.spec.Deriver
	if deriver == nil || f.pos.Revision == 0 {
		return nil
	}
	changes, _, err := f.scan.hub.After(ctx, f.pos.Revision-1, 1)
	switch {
	case err != nil && model.CodeOf(err) != model.Compacted:
		return err
	case len(changes) == 0: // the log begins after it, or the hub has not published it yet
		f.derived = f.scan.derive(nil, f.pos.Revision)
	case deriver.HasConsequences(changes[0]):
		f.derived = f.scan.sharedDerivation(changes[0])
	}
	return nil
}

// takeDerived returns the first of the queued consequences.
func (f *Follower) takeDerived(epoch string) Item {
	next, serial := f.derived.events[0], f.derived.serial
	f.derived = derivation{events: f.derived.events[1:], serial: serial + 1}
	if len(f.derived.events) == 0 {
		f.derived = derivation{} // an idle follower must not keep the events alive
	}
	return Item{
		Type:     model.EventChange,
		Change:   next.Change,
		Left:     next.Left,
		Position: f.pos,
		Source:   FromMemory,
		Epoch:    epoch,
		Serial:   serial,
		severity: next.Severity,
	}
}

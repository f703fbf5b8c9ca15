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
	Change   *model.Change // generated for one follower
	Severity model.Severity
	Left     bool
}

// evaluate returns what a change means to followers; false: nothing.
func (s *Scan) evaluate(c *model.Change) (hit, bool) {
	h := hit{change: c}
	h.deliver, h.left = s.spec.Match(c)
	h.derives = s.spec.Deriver != nil && s.spec.Deriver.HasConsequences(c)
	return h, h.deliver || h.derives
}

// deriveAgain queues the consequences of the change at which a follower resumes.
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
		f.derived = deriver.Consequences(nil)
	case deriver.HasConsequences(changes[0]):
		f.derived = deriver.Consequences(changes[0])
	}
	return nil
}

// takeDerived returns the first of the queued consequences.
func (f *Follower) takeDerived(epoch string) Item {
	next := f.derived[0]
	f.derived = f.derived[1:]
	if len(f.derived) == 0 {
		f.derived = nil
	}
	next.Change.Revision = f.pos.Revision
	return Item{
		Type:     model.EventChange,
		Change:   next.Change,
		Left:     next.Left,
		Position: f.pos,
		Source:   FromMemory,
		Epoch:    epoch,
		severity: next.Severity,
	}
}

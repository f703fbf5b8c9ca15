package watch

import (
	"context"
	"fmt"

	"github.com/muster-cloud/muster/model"
)

// Check returns the position of a cursor if a subscription can resume from it without a gap. Otherwise it returns
// COMPACTED with the oldest cursor in the details: the cursor is of another epoch or history, above the head or below
// the floor.
//
// The revision alone is not enough: after a restore from a backup, the database issues the same revisions again for
// other changes. So a cursor also has the random tag of the transaction that wrote its revision, and Check compares
// that.
func (h *Hub) Check(ctx context.Context, c model.Cursor) (model.Position, error) {
	s := h.snapshot()
	switch {
	case c.Epoch != s.epoch:
		return model.Position{}, s.compacted("the cursor belongs to another history of the database")
	case c.Revision < s.floor.Revision:
		return model.Position{}, s.compacted("revision %d is older than the log, which begins after %d",
			c.Revision, s.floor.Revision)
	case c.Position == s.head, c.Position == s.floor, c.Revision == 0:
		return c.Position, nil
	}
	at, found, err := h.positionAt(ctx, s.history, c.Revision)
	switch {
	case err != nil:
		return model.Position{}, err
	case !found:
		return model.Position{}, s.compacted("revision %d is not in the log, which ends at %d",
			c.Revision, s.head.Revision)
	case at != c.Position:
		return model.Position{}, s.compacted("revision %d was written by another history of the database", c.Revision)
	}
	return at, nil
}

// positionAt returns the position of a revision from the ring or the log. A revision above the head may be committed
// and not yet published.
func (h *Hub) positionAt(ctx context.Context, history uint64, revision int64) (model.Position, bool, error) {
	if got, ok := h.copyRing(nil, history, revision-1, revision); ok {
		return model.Position{Revision: revision, Tag: got[0].Batch}, true, nil
	}
	h.logReads.Add(1)
	at, found, err := h.log.PositionAt(ctx, revision)
	if err != nil {
		return model.Position{}, false, unreadable(revision, err)
	}
	return at, found, nil
}

func (s state) compacted(format string, args ...any) error {
	return &model.Error{
		Code:    model.Compacted,
		Message: fmt.Sprintf(format, args...) + ": list again and watch from the cursor of SYNCED",
		Details: map[string]any{"oldest": model.Cursor{Epoch: s.epoch, Position: s.floor}.String()},
	}
}

// replaced returns the error for followers of a history that is no longer valid.
func (s state) replaced() error {
	return s.compacted("the database was restored to another history")
}

// interrupted returns the error for a follower that can't pass the change at a position. No earlier cursor is of use
// to its client, so the details have that position as the oldest one.
func (s state) interrupted(at model.Position, reason string) error {
	s.floor = at
	return s.compacted("%s", reason)
}

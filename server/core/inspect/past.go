package inspect

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Past is what an area needs beside the state in order to answer for a past moment.
type Past struct {
	Revision int64
	Newest   map[string]*model.Change // by object
	Present  *Area                    // has the history of the usage
}

// ShowPast prepares an area that was created with the Core of a past state.
func (r *Area) ShowPast(past Past) { r.past = &past }

// IsPast reports whether the registry is a result of StateAt.
func (r *Area) IsPast() bool { return r.past != nil }

// Moment returns the position and the time of the registry's state.
func (r *Area) Moment() (model.Cursor, time.Time) {
	meta := r.View().Meta()
	return model.Cursor{Epoch: meta.Epoch, Position: meta.Head}, r.Opts.Now()
}

// ChangesOf returns at most limit changes of an object up to a revision, newest first.
func (r *Area) ChangesOf(ctx context.Context, objectID string, until int64, limit int) ([]*model.Change, error) {
	changes, err := r.History.ChangesBefore(ctx, model.TimelineFilter{ObjectID: &objectID}, until+1, limit)
	return r.keepOwnChanges(ctx, changes), err
}

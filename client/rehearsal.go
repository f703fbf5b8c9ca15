package client

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// RehearseProject begins to try an update on a copy of a project. The server applies it if it passes. For retries, see
// ApplyProject.
func (c *Client) RehearseProject(ctx context.Context, input model.RehearseProjectInput) (*model.Rehearsal, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	pick := func(r *operations.RehearseProjectResponse) *model.Rehearsal {
		return orZero(r.RehearseProject).Rehearsal
	}
	return repeat(ctx, c, newCall(operations.RehearseProject, input, pick))
}

// CancelRehearsal ends a rehearsal without an update. CONFLICT: it has updated the original.
func (c *Client) CancelRehearsal(ctx context.Context, id string) (*model.Rehearsal, error) {
	pick := func(r *operations.CancelRehearsalResponse) *model.Rehearsal {
		return orZero(r.CancelRehearsal).Rehearsal
	}
	return repeat(ctx, c, newCall(operations.CancelRehearsal, id, pick))
}

// Rehearsal returns a rehearsal, or NOT_FOUND.
func (c *Client) Rehearsal(ctx context.Context, id string) (*model.Rehearsal, error) {
	o, err := unwrap(ctx, c, repeat, with(operations.ReadRehearsal, id),
		func(r *operations.ReadRehearsalResponse) *model.Rehearsal { return r.Rehearsal })
	if o == nil && err == nil {
		err = missing("there is no rehearsal %q", id)
	}
	return o, err
}

// Rehearsals returns the retained rehearsals of a project, newest first.
func (c *Client) Rehearsals(ctx context.Context, project string) ([]model.Rehearsal, error) {
	return unwrap(ctx, c, repeat, with(operations.ListRehearsals, project),
		func(r *operations.ListRehearsalsResponse) []model.Rehearsal { return r.Rehearsals })
}

// RehearsalLog returns the end of the logs of a rehearsal's apps as lines "APP | TEXT", or NOT_FOUND.
func (c *Client) RehearsalLog(ctx context.Context, id string) (string, error) {
	log, err := unwrap(ctx, c, repeat, with(operations.ReadRehearsalLog, id),
		func(r *operations.ReadRehearsalLogResponse) *string { return r.RehearsalLog })
	if log == nil {
		return "", cmp.Or[error](err, missing("there is no rehearsal %q", id))
	}
	return *log, nil
}

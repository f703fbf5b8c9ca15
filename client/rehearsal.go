package client

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

const noRehearsal = "there is no rehearsal %q"

// RehearseProject begins to try an update on a copy of a project. The server applies it if it passes. For retries, see
// ApplyProject.
func (c *Client) RehearseProject(ctx context.Context, input model.RehearseProjectInput) (*model.Rehearsal, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.RehearseProject(ctx, c.repeating, input)
	return c.required(orZero(answer.RehearseProject).Rehearsal, err)
}

// CancelRehearsal ends a rehearsal without an update. CONFLICT: it has updated the original.
func (c *Client) CancelRehearsal(ctx context.Context, id string) (*model.Rehearsal, error) {
	answer, err := operations.CancelRehearsal(ctx, c.repeating, id)
	return c.required(orZero(answer.CancelRehearsal).Rehearsal, err)
}

// Rehearsal returns a rehearsal, or NOT_FOUND.
func (c *Client) Rehearsal(ctx context.Context, id string) (*model.Rehearsal, error) {
	answer, err := operations.ReadRehearsal(ctx, c.repeating, id)
	return found(answer.Rehearsal, err, noRehearsal, id)
}

// Rehearsals returns the retained rehearsals of a project, newest first.
func (c *Client) Rehearsals(ctx context.Context, project string) ([]model.Rehearsal, error) {
	answer, err := operations.ListRehearsals(ctx, c.repeating, project)
	return answer.Rehearsals, err
}

// RehearsalLog returns the end of the logs of a rehearsal's apps as lines "APP | TEXT", or NOT_FOUND.
func (c *Client) RehearsalLog(ctx context.Context, id string) (string, error) {
	answer, err := operations.ReadRehearsalLog(ctx, c.repeating, id)
	log, err := found(answer.RehearsalLog, err, noRehearsal, id)
	return *orZero(log), err
}

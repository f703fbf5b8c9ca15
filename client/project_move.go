package client

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for the data of whole projects.
type (
	// ProjectBackup has the jobs that back a project up.
	ProjectBackup = operations.ProjectBackup
	// ProjectRecovery has the apps that are recovered, and the jobs that restore their volumes.
	ProjectRecovery = operations.ProjectRecovery
)

// BackUpProject starts the backups of all volumes of a project.
func (c *Client) BackUpProject(ctx context.Context, name string) (*ProjectBackup, error) {
	answer, err := operations.BackUpProject(ctx, c.once, name)
	return answer.BackUpProject, err
}

// RecoverProject starts a project's replicas of lost nodes elsewhere, from the backups of their volumes.
func (c *Client) RecoverProject(ctx context.Context, input model.RecoverProjectInput) (*ProjectRecovery, error) {
	answer, err := operations.RecoverProject(ctx, c.once, input)
	return answer.RecoverProject, err
}

// PlanProjectMove returns what MoveProject would move, or its error.
func (c *Client) PlanProjectMove(ctx context.Context, input model.MoveProjectInput) (*model.ProjectMove, error) {
	answer, err := operations.PlanProjectMove(ctx, c.repeating, input)
	return answer.PlanProjectMove, err
}

// MoveProject starts to move a project to a node, or returns the same move if that is in progress.
func (c *Client) MoveProject(ctx context.Context, input model.MoveProjectInput) (*model.ProjectMove, error) {
	answer, err := operations.MoveProject(ctx, c.repeating, input)
	return orZero(answer.MoveProject).Move, err
}

// CancelProjectMove ends a move. CONFLICT: the copies have become the volumes.
func (c *Client) CancelProjectMove(ctx context.Context, name string) (*model.ProjectMove, error) {
	answer, err := operations.CancelProjectMove(ctx, c.repeating, name)
	return orZero(answer.CancelProjectMove).Move, err
}

// ProjectMove returns the newest move of a project. NOT_FOUND: there is none, or it has ended a while ago.
func (c *Client) ProjectMove(ctx context.Context, name string) (*model.ProjectMove, error) {
	answer, err := operations.ReadProjectMove(ctx, c.repeating, name)
	return found(answer.ProjectMove, err, "no project %q is being moved", name)
}

// RelayVolumeCopy sends a message of the calling node's job to the other node of its move, and returns the reply. It is
// not retried.
func (c *Client) RelayVolumeCopy(ctx context.Context, job string, message []byte) ([]byte, error) {
	at := c.beside("volume-copies", job)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, at.String(), bytes.NewReader(message))
	if err != nil {
		return nil, c.fromCall(err)
	}
	response, err := c.send(request)
	if err != nil {
		return nil, c.fromTransfer(err)
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, c.fromTransfer(err)
	}
	return reply, nil
}

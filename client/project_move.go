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
	return unwrap(ctx, c, once, with(operations.BackUpProject, name),
		func(a *operations.BackUpProjectResponse) *ProjectBackup { return a.BackUpProject })
}

// RecoverProject starts a project's replicas of lost nodes elsewhere, from the backups of their volumes.
func (c *Client) RecoverProject(ctx context.Context, input model.RecoverProjectInput) (*ProjectRecovery, error) {
	return unwrap(ctx, c, once, with(operations.RecoverProject, input),
		func(a *operations.RecoverProjectResponse) *ProjectRecovery { return a.RecoverProject })
}

// PlanProjectMove returns what MoveProject would move, or its error.
func (c *Client) PlanProjectMove(ctx context.Context, input model.MoveProjectInput) (*model.ProjectMove, error) {
	return unwrap(ctx, c, repeat, with(operations.PlanProjectMove, input),
		func(a *operations.PlanProjectMoveResponse) *model.ProjectMove { return a.PlanProjectMove })
}

// MoveProject starts to move a project to a node, or returns the same move if that is in progress.
func (c *Client) MoveProject(ctx context.Context, input model.MoveProjectInput) (*model.ProjectMove, error) {
	return unwrap(ctx, c, repeat, with(operations.MoveProject, input),
		func(a *operations.MoveProjectResponse) *model.ProjectMove { return a.MoveProject.Move })
}

// CancelProjectMove ends a move. CONFLICT: the copies have become the volumes.
func (c *Client) CancelProjectMove(ctx context.Context, name string) (*model.ProjectMove, error) {
	return unwrap(ctx, c, repeat, with(operations.CancelProjectMove, name),
		func(a *operations.CancelProjectMoveResponse) *model.ProjectMove { return a.CancelProjectMove.Move })
}

// ProjectMove returns the newest move of a project. NOT_FOUND: there is none, or it has ended a while ago.
func (c *Client) ProjectMove(ctx context.Context, name string) (*model.ProjectMove, error) {
	m, err := unwrap(ctx, c, repeat, with(operations.ReadProjectMove, name),
		func(a *operations.ReadProjectMoveResponse) *model.ProjectMove { return a.ProjectMove })
	if m == nil && err == nil {
		err = missing("no project %q is being moved", name)
	}
	return m, err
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

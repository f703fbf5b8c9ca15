package client

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// StopProject stops apps of a project, and keeps their instances. It returns the names of the selected apps.
func (c *Client) StopProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	input.NoDeps = false
	answer, err := operations.StopProject(ctx, c.repeating, input)
	return orZero(answer.StopProject).Apps, err
}

// StartProject starts the apps of a project that are stopped or have ended. It returns the names of the selected apps.
func (c *Client) StartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	input.Grace = nil
	answer, err := operations.StartProject(ctx, c.repeating, input)
	return orZero(answer.StartProject).Apps, err
}

// RestartProject restarts apps of a project in their instances. It returns the names of the selected apps.
func (c *Client) RestartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.RestartProject(ctx, c.repeating, input)
	return orZero(answer.RestartProject).Apps, err
}

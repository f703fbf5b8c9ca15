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
	pick := func(r *operations.StopProjectResponse) []string { return orZero(r.StopProject).Apps }
	return repeat(ctx, c, newCall(operations.StopProject, input, pick))
}

// StartProject starts the apps of a project that are stopped or have ended. It returns the names of the selected apps.
func (c *Client) StartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	input.Grace = nil
	pick := func(r *operations.StartProjectResponse) []string { return orZero(r.StartProject).Apps }
	return repeat(ctx, c, newCall(operations.StartProject, input, pick))
}

// RestartProject restarts apps of a project in their instances. It returns the names of the selected apps.
func (c *Client) RestartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	pick := func(r *operations.RestartProjectResponse) []string { return orZero(r.RestartProject).Apps }
	return repeat(ctx, c, newCall(operations.RestartProject, input, pick))
}

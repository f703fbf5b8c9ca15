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
	pick := func(r *operations.StopProjectResponse) *[]string { return new(orZero(r.StopProject).Apps) }
	apps, err := repeat(ctx, c, newCall(operations.StopProject, input, pick))
	return *orZero(apps), err
}

// StartProject starts the apps of a project that are stopped or have ended. It returns the names of the selected apps.
func (c *Client) StartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	input.Grace = nil
	pick := func(r *operations.StartProjectResponse) *[]string { return new(orZero(r.StartProject).Apps) }
	apps, err := repeat(ctx, c, newCall(operations.StartProject, input, pick))
	return *orZero(apps), err
}

// RestartProject restarts apps of a project in their instances. It returns the names of the selected apps.
func (c *Client) RestartProject(ctx context.Context, input model.ProjectAppsInput) ([]string, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	pick := func(r *operations.RestartProjectResponse) *[]string { return new(orZero(r.RestartProject).Apps) }
	apps, err := repeat(ctx, c, newCall(operations.RestartProject, input, pick))
	return *orZero(apps), err
}

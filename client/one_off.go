package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// LaunchOneOffWith is LaunchOneOff with other settings than those of the current release. The app does not change. The
// Command of the result is the one that the settings and their image describe, with the entrypoint.
func (c *Client) LaunchOneOffWith(ctx context.Context, id model.AppID, settings model.DeployAppInput) (*Service, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.LaunchOneOffWith(ctx, api, string(id), settings)
		return orZero(orZero(answer).LaunchOneOff).Service, err
	})
}

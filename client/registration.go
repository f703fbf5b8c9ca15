package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for the discovery feed.
type (
	Entry   = operations.Entry
	Entries = operations.Entries
)

// Registrations returns the matching entries of the discovery feed. An empty filter field or * matches anything. With
// preferred, it returns only entries of the best priority level.
func (c *Client) Registrations(ctx context.Context, f model.RegistrationFilter, preferred bool) (*Entries, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Entries, error) {
		answer, err := operations.LookUpRegistrations(ctx, api,
			&f.Cluster, &f.Protocol, &f.Service, &f.Address, &preferred)
		if err != nil {
			return nil, err
		}
		return answer.Registrations, nil
	})
}

// Register adds an entry manually, or changes one. It is retried while the server is UNAVAILABLE, because it is
// idempotent.
func (c *Client) Register(ctx context.Context, input model.RegisterInput) (*Entry, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Entry, error) {
		answer, err := operations.Register(ctx, api, input)
		if err != nil || answer.Register == nil {
			return nil, err
		}
		return answer.Register.Registration, nil
	})
}

// Deregister removes an entry that was added manually.
func (c *Client) Deregister(ctx context.Context, input model.DeregisterInput) (*Entry, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Entry, error) {
		answer, err := operations.Deregister(ctx, api, input)
		if err != nil || answer.Deregister == nil {
			return nil, err
		}
		return answer.Deregister.Registration, nil
	})
}

// VerifyFeed compares the discovery feed with the entries that the cluster should have in it. With repair, it corrects
// the feed.
func (c *Client) VerifyFeed(ctx context.Context, repair bool) ([]model.FeedFinding, error) {
	answer, err := once(ctx, c, func(ctx context.Context, api graphql.Client) (*operations.VerifyFeedVerifyFeedVerifyFeedPayload, error) {
		answer, err := operations.VerifyFeed(ctx, api, &repair)
		if err != nil {
			return nil, err
		}
		return answer.VerifyFeed, nil
	})
	if err != nil {
		return nil, err
	}
	return answer.Findings, nil
}

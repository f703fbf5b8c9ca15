package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for join tokens. Text is the secret token. It is returned only once.
type (
	JoinToken    = operations.JoinToken
	TokenUse     = operations.TokenUse
	CreatedToken = operations.CreatedToken
)

// JoinTokens returns the join tokens that have not expired, sorted by number.
func (c *Client) JoinTokens(ctx context.Context) ([]JoinToken, error) {
	answer, err := operations.ListJoinTokens(ctx, c.repeating)
	return answer.JoinTokens, err
}

// CreateJoinToken creates a token with which machines can join as nodes.
func (c *Client) CreateJoinToken(ctx context.Context, input model.CreateJoinTokenInput) (*CreatedToken, error) {
	answer, err := operations.CreateJoinToken(ctx, c.once, input)
	return c.required(answer.CreateJoinToken, err)
}

// RevokeJoinToken revokes a token and returns its last state. Nodes that joined with it stay.
func (c *Client) RevokeJoinToken(ctx context.Context, id model.TokenID) (*JoinToken, error) {
	answer, err := operations.RevokeJoinToken(ctx, c.repeating, string(id))
	return c.required(orZero(answer.RevokeJoinToken).JoinToken, err)
}

package client

import (
	"context"
	"iter"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for access keys. Text is the secret key. It is returned only once.
type (
	AccessKey           = operations.AccessKey
	AccessKeyEdge       = operations.AccessKeyEdge
	AccessKeyConnection = operations.AccessKeyConnection
	CreatedKey          = operations.CreatedKey
	RotatedKey          = operations.RotatedKey
	SignIn              = operations.SignIn
)

// Whoami returns the access key of this client, or nil if the server requires none.
func (c *Client) Whoami(ctx context.Context) (*AccessKey, error) {
	answer, err := operations.Whoami(ctx, c.repeating)
	return answer.Whoami, err
}

// AccessKeys returns a page of access keys, sorted by number.
func (c *Client) AccessKeys(ctx context.Context, page model.PageInput) (*AccessKeyConnection, error) {
	answer, err := operations.ListAccessKeys(ctx, c.repeating, page.First, page.After)
	return c.required(answer.AccessKeys, err)
}

// AllAccessKeys iterates over the access keys. It ends after the first error.
func (c *Client) AllAccessKeys(ctx context.Context) iter.Seq2[*AccessKey, error] {
	return all(func(page model.PageInput) ([]*AccessKey, PageInfo, error) {
		return unpackPage[AccessKey](c.AccessKeys(ctx, page))
	})
}

// CreateAccessKey creates a key. It is not retried, because a repeated request with the same requestId returns the key
// without its text. After UNAVAILABLE, look for the key in the list.
func (c *Client) CreateAccessKey(ctx context.Context, input model.CreateAccessKeyInput) (*CreatedKey, error) {
	answer, err := operations.CreateAccessKey(ctx, c.once, input)
	return c.required(answer.CreateAccessKey, err)
}

// RevokeAccessKey revokes a key permanently and closes its connections.
func (c *Client) RevokeAccessKey(ctx context.Context, id model.KeyID) (*AccessKey, error) {
	answer, err := operations.RevokeAccessKey(ctx, c.repeating, string(id))
	return c.required(orZero(answer.RevokeAccessKey).AccessKey, err)
}

// GrantAccessKey changes the grants of a DEPLOYER key.
func (c *Client) GrantAccessKey(ctx context.Context, in model.GrantAccessKeyInput) (*AccessKey, error) {
	answer, err := operations.GrantAccessKey(ctx, c.once, in.ID, in.Add, in.Remove)
	return c.required(orZero(answer.GrantAccessKey).AccessKey, err)
}

// RotateAccessKey gives a key a new secret. The old one stays valid for overlap.
func (c *Client) RotateAccessKey(ctx context.Context, id model.KeyID, overlap time.Duration) (*RotatedKey, error) {
	answer, err := operations.RotateAccessKey(ctx, c.once, string(id), &overlap)
	return c.required(answer.RotateAccessKey, err)
}

// CreateSignIn creates a link that signs a browser in once, and returns its path on the server. It expires after ttl.
func (c *Client) CreateSignIn(ctx context.Context, ttl time.Duration) (*SignIn, error) {
	return c.createSignIn(ctx, ttl, false)
}

// CreateLongSignIn is CreateSignIn for a session of 30 days instead of 12 hours.
func (c *Client) CreateLongSignIn(ctx context.Context, ttl time.Duration) (*SignIn, error) {
	return c.createSignIn(ctx, ttl, true)
}

func (c *Client) createSignIn(ctx context.Context, ttl time.Duration, stay bool) (*SignIn, error) {
	answer, err := operations.CreateSignIn(ctx, c.once, ttl, stay)
	return c.required(answer.CreateSignIn, err)
}

package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Secrets returns the secrets without their values, sorted by project and name.
func (c *Client) Secrets(ctx context.Context) ([]*model.Secret, error) {
	pick := func(r *operations.ListSecretsResponse) *model.SecretConnection { return r.Secrets }
	all := []*model.Secret{}
	for at := (&model.PageInfo{HasNextPage: true}); at.HasNextPage; {
		page, err := repeat(ctx, c, newCall(operations.ListSecrets, at.EndCursor, pick))
		if err != nil {
			return nil, err
		}
		for _, edge := range page.Edges {
			all = append(all, edge.Node)
		}
		at = page.PageInfo
	}
	return all, nil
}

// SetSecret creates a secret or replaces its value. It returns while the value is rolled out.
func (c *Client) SetSecret(ctx context.Context, input model.SetSecretInput) (*model.SetSecretPayload, error) {
	pick := func(r *operations.SetSecretResponse) *model.SetSecretPayload { return r.SetSecret }
	if input.Generate && !input.IfMissing && input.RequestID == "" { // a repetition would generate another value
		return once(ctx, c, newCall(operations.SetSecret, input, pick))
	}
	return repeat(ctx, c, newCall(operations.SetSecret, input, pick))
}

// RemoveSecret deletes the secret [PROJECT/]NAME. CONFLICT: it is in use.
func (c *Client) RemoveSecret(ctx context.Context, name string) (*model.Secret, error) {
	pick := func(r *operations.RemoveSecretResponse) *model.Secret { return orZero(r.RemoveSecret).Secret }
	return once(ctx, c, newCall(operations.RemoveSecret, name, pick))
}

// Encryption returns the state of encryption at rest.
func (c *Client) Encryption(ctx context.Context) (*model.Encryption, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*model.Encryption, error) {
		answer, err := operations.GetEncryption(ctx, api)
		return orZero(answer).Encryption, err
	})
}

// EnableEncryption turns encryption at rest on, or with plan only checks. CONFLICT: a server is away or too old.
func (c *Client) EnableEncryption(ctx context.Context, plan bool) (*model.EnableEncryptionPayload, error) {
	pick := func(r *operations.EnableEncryptionResponse) *model.EnableEncryptionPayload { return r.EnableEncryption }
	return repeat(ctx, c, newCall(operations.EnableEncryption, plan, pick))
}

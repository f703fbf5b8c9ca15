package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Secrets returns the secrets without their values, sorted by project and name.
func (c *Client) Secrets(ctx context.Context) ([]*model.Secret, error) {
	return collect(all(func(page model.PageInput) ([]*model.Secret, PageInfo, error) {
		answer, err := operations.ListSecrets(ctx, c.repeating, page.After)
		list := orZero(answer.Secrets)
		return list.Nodes, list.PageInfo, err
	}))
}

// SetSecret creates a secret or replaces its value. It returns while the value is rolled out.
func (c *Client) SetSecret(ctx context.Context, input model.SetSecretInput) (*model.SetSecretPayload, error) {
	api := c.repeating
	if input.Generate && !input.IfMissing && input.RequestID == "" { // a repetition would generate another value
		api = c.once
	}
	answer, err := operations.SetSecret(ctx, api, input)
	return c.required(answer.SetSecret, err)
}

// RemoveSecret deletes the secret [PROJECT/]NAME. CONFLICT: it is in use.
func (c *Client) RemoveSecret(ctx context.Context, name string) (*model.Secret, error) {
	answer, err := operations.RemoveSecret(ctx, c.once, name)
	return c.required(orZero(answer.RemoveSecret).Secret, err)
}

// Encryption returns the state of encryption at rest.
func (c *Client) Encryption(ctx context.Context) (*model.Encryption, error) {
	answer, err := operations.GetEncryption(ctx, c.repeating)
	return c.required(answer.Encryption, err)
}

// EnableEncryption turns encryption at rest on, or with plan only checks. CONFLICT: a server is away or too old.
func (c *Client) EnableEncryption(ctx context.Context, plan bool) (*model.EnableEncryptionPayload, error) {
	answer, err := operations.EnableEncryption(ctx, c.repeating, plan)
	return c.required(answer.EnableEncryption, err)
}

package client

import (
	"context"
	"errors"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for OCI images and their registries.
type (
	ImagePull     = operations.ImagePull
	RegistryLogin = operations.RegistryLogin
)

// PullImage starts a pull or continues to wait for it, and returns its progress. Repeat the call with the ID of the
// result until that has an Image. It makes one attempt.
func (c *Client) PullImage(ctx context.Context, in model.PullImageInput) (*ImagePull, error) {
	answer, err := operations.PullImage(ctx, c.once, in.Reference, in.Name, in.ID, in.Wait)
	return c.required(orZero(answer.PullImage).Pull, err)
}

// ImageTag returns the present state of the tag from which an image was pulled. NOT_FOUND: it was not pulled by a tag.
func (c *Client) ImageTag(ctx context.Context, name string) (*model.ImageTag, error) {
	answer, err := operations.ReadImageTag(ctx, c.repeating, name)
	return found(answer.ImageTag, err, "the server has no image %q that was pulled by a tag", name)
}

// StoredLayers returns those of the digests whose layers the server has.
func (c *Client) StoredLayers(ctx context.Context, digests []string) ([]string, error) {
	answer, err := operations.StoredLayers(ctx, c.repeating, digests)
	return answer.StoredLayers, err
}

// RegistryLogins returns the OCI registries for which the server has settings, sorted by host.
func (c *Client) RegistryLogins(ctx context.Context) ([]RegistryLogin, error) {
	answer, err := operations.ListRegistryLogins(ctx, c.repeating)
	return answer.RegistryLogins, err
}

// LoginRegistry stores the settings of an OCI registry on the server, if the registry accepts them.
func (c *Client) LoginRegistry(ctx context.Context, login model.RegistryLogin) (*RegistryLogin, error) {
	answer, err := operations.LoginRegistry(ctx, c.once, login)
	return c.required(orZero(answer.LoginRegistry).Login, err)
}

// LogoutRegistry deletes the settings of an OCI registry. NOT_FOUND: there are none.
func (c *Client) LogoutRegistry(ctx context.Context, host string) (*RegistryLogin, error) {
	answer, err := operations.LogoutRegistry(ctx, c.once, host)
	return c.required(orZero(answer.LogoutRegistry).Login, err)
}

// isOfPull reports whether an error concerns a pull that continues or has failed, and not the server.
func isOfPull(err error) bool {
	known, ok := errors.AsType[*model.Error](err)
	return ok && (known.Details["pulling"] != nil || known.Details["registry"] != nil)
}

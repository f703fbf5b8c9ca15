package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// LookUpName returns what Docker Compose would call by a name, and the apps of any project that the name may mean.
func (c *Client) LookUpName(ctx context.Context, name string) (*model.NameMeaning, error) {
	answer, err := operations.LookUpName(ctx, c.repeating, name)
	return found(answer.LookUpName, err, "the server cannot look up names: upgrade it")
}

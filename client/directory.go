package client

import (
	"context"
	"errors"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// FollowDirectory passes each encoded update of the directory to each, for a node's agent. known is the digest of the
// node's copy, or empty. It returns the first error of each, and UNAVAILABLE if the connection fails.
func (c *Client) FollowDirectory(
	ctx context.Context, uid model.NodeUID, incarnation int64, known string, each func([]byte) error,
) error {
	variables := map[string]any{"uid": uid, "incarnation": incarnation, "known": known}
	return c.followUpdates(ctx, operation{"Directory", operations.Directory_Operation, variables, ""}, each)
}

// ReportDirectory confirms the update of the directory that has a mark, for a node's agent.
func (c *Client) ReportDirectory(ctx context.Context, uid model.NodeUID, incarnation int64, mark string) error {
	_, err := operations.ReportDirectory(ctx, c.routine, string(uid), incarnation, mark)
	return err
}

// followUpdates joins the parts of each update of a subscription.
func (c *Client) followUpdates(ctx context.Context, what operation, each func([]byte) error) error {
	var update []byte
	err := c.pull(ctx, what, func(part *model.DirectoryPart) error {
		update = append(update, part.Data...)
		if part.More {
			return nil
		}
		whole := update
		update = nil
		return each(whole)
	})
	return c.endOfStream(err, "updates")
}

// endOfStream returns the error for the end of an agent's subscription, which the server never completes.
func (c *Client) endOfStream(err error, content string) error {
	if loss, ok := errors.AsType[*lostError](err); ok {
		return loss.err
	}
	if err == nil {
		return model.Errorf(model.Unavailable, "%s ended the stream of %s", c.address(), content)
	}
	return err
}

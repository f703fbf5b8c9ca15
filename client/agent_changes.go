package client

import (
	"context"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
)

func (c *Client) linkOf(uid model.NodeUID) *nodelink.Link {
	link, _ := c.links.LoadOrStore(uid, &nodelink.Link{})
	return link.(*nodelink.Link)
}

// followAssignments fetches the changes of a node's assignments, and returns all of them.
func (c *Client) followAssignments(
	ctx context.Context, uid model.NodeUID, incarnation int64,
) (*model.Assignments, error) {
	return c.linkOf(uid).Assignments(func(since string) (*model.AssignmentChanges, error) {
		return once(ctx, c, func(ctx context.Context, api graphql.Client) (*model.AssignmentChanges, error) {
			answer, err := operations.ReadAssignmentChanges(ctx, api, string(uid), incarnation, since)
			if err != nil {
				return nil, err
			}
			got := answer.AssignmentChanges
			if got == nil {
				return nil, model.Errorf(model.Unavailable, "the answer has no assignments: check the URL of the server")
			}
			changes := &model.AssignmentChanges{Tag: got.Tag, Complete: got.Complete, Assignments: &got.Assignments}
			for _, id := range got.Gone {
				changes.Gone = append(changes.Gone, model.InstanceID(id))
			}
			changes.PartialTag = got.PartialTag
			for _, id := range got.Partial {
				changes.Partial = append(changes.Partial, model.InstanceID(id))
			}
			return changes, nil
		})
	})
}

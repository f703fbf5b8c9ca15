package client

import (
	"context"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// AppLogs passes the matching lines of an app's present and former replicas to each, merged by time. It resumes after a
// lost connection as InstanceLogs does. A node that is away causes a note in a piece, and no error.
func (c *Client) AppLogs(
	ctx context.Context, id model.AppID, filter model.LogFilter, o LogOptions, each func(model.AppLogPiece) error,
) error {
	return c.resumeLog(ctx, &o, func(ctx context.Context) error {
		variables := map[string]any{"id": id, "filter": filter, "after": o.After, "tail": o.Tail, "follow": o.Follow}
		what := operation{"AppLogs", operations.AppLogs_Operation, variables, ""}
		return pull(ctx, c, what, func(piece *model.AppLogPiece) error {
			if err := each(*piece); err != nil {
				return &callbackError{err}
			}
			o.After = piece.Place
			return nil
		})
	})
}

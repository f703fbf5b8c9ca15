package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// LastBackup returns the last completed backup, or nil if there is none.
func (c *Client) LastBackup(ctx context.Context) (*model.Backup, error) {
	answer, err := operations.ReadLastBackup(ctx, c.repeating)
	return orZero(answer.ClusterHealth).LastBackup, err
}

// OpenBackup starts a backup and returns it as a stream, which the caller has to close. With images, it includes image
// archives. The stream ends with ctx; Options.Timeout does not apply. The connection can break: verify the checksum to
// ensure that the backup is complete.
func (c *Client) OpenBackup(ctx context.Context, images bool) (io.ReadCloser, error) {
	at := c.beside("backup")
	at.RawQuery = url.Values{"images": {strconv.FormatBool(images)}}.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return nil, err
	}
	response, err := c.send(request)
	if refused, ok := errors.AsType[*graphql.HTTPError](err); ok && refused.StatusCode == http.StatusNotFound {
		return nil, model.Errorf(model.Conflict, "the server has no route for backups: check that its proxy forwards /backup")
	}
	if err != nil {
		return nil, c.fromCall(err)
	}
	return response.Body, nil
}

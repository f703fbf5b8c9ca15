package artifact

import (
	"context"
	"errors"
	"io"
	"net/url"

	"github.com/muster-cloud/muster/model"
)

// Uploads is the source of the files that were uploaded to the server. *client.Client implements it.
type Uploads interface {
	// OpenUpload reads the upload with a SHA-256 checksum. NOT_FOUND: the server does not have it.
	OpenUpload(ctx context.Context, checksum string) (io.ReadCloser, error)
}

// FetchUpload does the same as Fetch for an upload, which it reads from the server unless it is cached.
func (f *Fetcher) FetchUpload(ctx context.Context, server Uploads, checksum string) (*Fetched, error) {
	if got, err := f.kept(ctx, checksum); got != nil || err != nil {
		return got, err
	}
	open := func(ctx context.Context, _ *url.URL) (io.ReadCloser, error) { return server.OpenUpload(ctx, checksum) }
	got, err := f.download(ctx, &url.URL{Scheme: model.UploadScheme, Host: checksum}, open)
	if err != nil {
		return nil, err
	}
	if got.SHA256 != checksum {
		return nil, errors.Join(model.Errorf(model.Invalid, "the server's copy of the upload %s is damaged: "+
			"upload the files again, then restart the service", checksum), got.Close())
	}
	return got, nil
}

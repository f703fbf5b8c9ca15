package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash"
	"io"
	"net/http"
	"sync"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/model"
)

// Upload stores a tar file or an executable on the server. Deploy it within an hour, with the URL of the result as
// DeployURL. An executable gets the name in its instance. size is the length of body in bytes, or negative if unknown.
//
// It ends with ctx; Options.Timeout does not apply. It is safe to repeat. An error of body is returned
// unchanged. INVALID: the file has another format; LIMIT: it is too large; UNAVAILABLE: the server's disk is full, or
// the transfer failed.
//
// If the leader of several servers is lost, the file is sent to the next one. For that, a body without ReadAt and Seek
// is copied to a temporary file, unless Options.Tries is 1.
func (c *Client) Upload(ctx context.Context, name string, body io.Reader, size int64) (*model.Upload, error) {
	if err := model.CheckName("name", name); err != nil {
		return nil, err
	}
	return c.putFile(ctx, body, size, "uploads", name)
}

// UploadMountedFile stores an uncompressed tar file with one file or directory at the top, and returns its checksum for
// FileMount.SHA256. Otherwise it behaves like Upload.
func (c *Client) UploadMountedFile(ctx context.Context, body io.Reader, size int64) (checksum string, err error) {
	stored, err := c.putFile(ctx, body, size, "mounted-files")
	if err != nil {
		return "", err
	}
	return stored.SHA256, nil
}

// putFile sends a file to a route, and verifies the checksum in the answer.
func (c *Client) putFile(ctx context.Context, body io.Reader, size int64, route ...string) (*model.Upload, error) {
	return c.resend(ctx, body, func(body io.Reader) (*model.Upload, error) {
		return c.putFileOnce(ctx, body, size, route)
	})
}

func (c *Client) putFileOnce(ctx context.Context, body io.Reader, size int64, route []string) (*model.Upload, error) {
	sent := &uploadBody{from: body, sum: sha256.New()}
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, c.beside(route...).String(), sent)
	if err != nil {
		return nil, c.fromCall(err)
	}
	request.ContentLength = max(size, -1)
	request.Header.Set("Content-Type", "application/octet-stream")
	response, err := c.send(request)
	checksum, unreadable := sent.result()
	if refused, ok := errors.AsType[*graphql.HTTPError](err); ok && refused.StatusCode == http.StatusNotFound {
		return nil, model.Errorf(model.NotFound,
			"the server at %s has no route for this upload: check that its proxy forwards /%s", c.address().Host, route[0])
	} else if err != nil && !ok && unreadable != nil {
		return nil, unreadable
	} else if err != nil {
		return nil, c.fromTransfer(err)
	}
	defer response.Body.Close()
	stored := new(model.Upload)
	if err := json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(stored); err != nil {
		return nil, c.fromCall(err)
	}
	if stored.SHA256 != checksum {
		return nil, model.Errorf(model.Unavailable,
			"the upload was damaged in transit: its checksum is %.64q instead of %s; try again",
			stored.SHA256, checksum)
	}
	return stored, nil
}

// uploadBody records the checksum and the read error of a body.
type uploadBody struct {
	from    io.Reader
	trailer http.Header // gets the checksum at the end of the body; nil: none

	mu  sync.Mutex // the response can arrive while the body is still read
	sum hash.Hash
	err error
}

func (b *uploadBody) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sum.Write(p[:n])
	if !errors.Is(err, io.EOF) {
		b.err = err
	} else if b.trailer != nil {
		b.trailer.Set(contentDigest, "sha-256=:"+base64.StdEncoding.EncodeToString(b.sum.Sum(nil))+":")
	}
	return n, err
}

func (b *uploadBody) result() (checksum string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return hex.EncodeToString(b.sum.Sum(nil)), b.err
}

// OpenUpload returns the upload with this SHA-256 checksum. The caller has to verify and close it. NOT_FOUND: the
// server does not have it, or no service on the calling node needs it.
func (c *Client) OpenUpload(ctx context.Context, checksum string) (io.ReadCloser, error) {
	if err := model.CheckDigest("checksum", "sha256:"+checksum); err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.beside("uploads", checksum).String(), nil)
	if err != nil {
		return nil, c.fromCall(err)
	}
	response, err := c.send(request)
	if err != nil {
		return nil, c.fromCall(err)
	}
	return response.Body, nil
}

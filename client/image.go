package client

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for images.
type (
	Image           = operations.Image
	ImageEdge       = operations.ImageEdge
	ImageConnection = operations.ImageConnection
	RemovedImage    = operations.RemovedImage
)

// Image returns an image of the server. It returns NOT_FOUND if there is none with this name.
func (c *Client) Image(ctx context.Context, name string) (*Image, error) {
	answer, err := operations.ImageByName(ctx, c.repeating, name)
	return found(answer.Image, err, "there is no image %q on the server: see the list of images", name)
}

// CompleteImageDigest returns the digest of an image of which the server has all files now. It returns "" for any
// other name.
func (c *Client) CompleteImageDigest(ctx context.Context, name string) (string, error) {
	answer, err := operations.ImageFiles(ctx, c.repeating, name)
	image := orZero(answer.Image)
	if image.Complete == nil || !*image.Complete {
		return "", err
	}
	return *orZero(image.Digest), nil
}

// Images returns a page of the server's images, sorted by name.
func (c *Client) Images(ctx context.Context, page model.PageInput) (*ImageConnection, error) {
	answer, err := operations.ListImages(ctx, c.repeating, page.First, page.After)
	return c.required(answer.Images, err)
}

// AllImages iterates over the server's images. It ends after the first error.
func (c *Client) AllImages(ctx context.Context) iter.Seq2[*Image, error] {
	return all(func(page model.PageInput) ([]*Image, PageInfo, error) {
		return unpackPage[Image](c.Images(ctx, page))
	})
}

// RemoveImage removes an image. Existing instances continue to run.
func (c *Client) RemoveImage(ctx context.Context, name string) (*RemovedImage, error) {
	answer, err := operations.RemoveImage(ctx, c.once, name)
	return c.required(answer.RemoveImage, err)
}

// ImportImage uploads an archive, plain or compressed with gzip or zstd, and returns the new image. It ends with ctx,
// or if the server accepts no data for a while; Options.Timeout does not apply. An error of body aborts the import.
// If the leader of several servers is lost, the archive is sent again, as by Upload.
func (c *Client) ImportImage(ctx context.Context, name, source string, body io.Reader) (*Image, error) {
	return c.ImportImageOfSize(ctx, name, source, body, -1)
}

// ImportImageOfSize is ImportImage for a body whose length in bytes is known, or else negative. The server then refuses
// an archive over its limit before the transfer.
func (c *Client) ImportImageOfSize(
	ctx context.Context, name, source string, body io.Reader, size int64,
) (*Image, error) {
	query := url.Values{"source": {source}}
	if size >= 0 {
		query.Set("size", strconv.FormatInt(size, 10))
	}
	return c.resend(ctx, body, func(body io.Reader) (*Image, error) { return c.putImage(ctx, name, query, body) })
}

func (c *Client) putImage(ctx context.Context, name string, query url.Values, body io.Reader) (*Image, error) {
	at := c.beside("images", name)
	at.RawQuery = query.Encode()
	sent := &uploadBody{from: body, sum: sha256.New(), trailer: http.Header{contentDigest: nil}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, at.String(), sent)
	if err != nil {
		return nil, model.InvalidField("name", "%q cannot be one: %v", name, err)
	}
	request.Header.Set("Content-Type", "application/octet-stream")
	request.Trailer = sent.trailer
	response, err := c.send(request)
	if err != nil {
		_, refused := errors.AsType[*graphql.HTTPError](err)
		if _, own := sent.result(); own != nil && !refused {
			return nil, own // the original error, without the transport's wrapping
		}
		return nil, c.fromTransfer(err)
	}
	defer response.Body.Close()
	image := new(Image)
	if err := json.NewDecoder(response.Body).Decode(image); err != nil {
		return nil, c.fromCall(err)
	}
	return image, nil
}

// contentDigest is the header with the digest of the uploaded data (RFC 9530), which the server verifies.
const contentDigest = "Content-Digest"

// OpenImage returns the archive with this digest from an offset on, and its total size. The caller has to close it. It
// returns NOT_FOUND if the server no longer has it, and INVALID if the offset is beyond its end.
func (c *Client) OpenImage(ctx context.Context, digest string, offset int64) (io.ReadCloser, int64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.beside("images", "blobs", digest).String(), nil)
	if err != nil {
		return nil, 0, model.InvalidField("digest", "%q cannot be one: %v", digest, err)
	}
	if offset > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	response, err := c.send(request)
	if err != nil {
		return nil, 0, c.fromCall(err)
	}
	size := response.ContentLength
	if offset > 0 {
		if response.StatusCode != http.StatusPartialContent {
			return nil, 0, c.notPart(response)
		}
		size += offset
	}
	return response.Body, size, nil
}

// notPart returns the error for a response that ignores the requested range.
func (c *Client) notPart(response *http.Response) error {
	_ = response.Body.Close()
	return &model.Error{Code: model.Internal, Message: c.address().Host + " answered " +
		strconv.Itoa(response.StatusCode) + " where it should send a part: check the URL"}
}

// PruneImages removes the selected images that nothing uses, and returns them. It makes one attempt.
func (c *Client) PruneImages(ctx context.Context, in model.PruneImagesInput) ([]*Image, error) {
	answer, err := operations.PruneImages(ctx, c.once, in.Imported, in.OlderThan, in.Plan)
	return orZero(answer.PruneImages).Images, err
}

package imageupload

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/model"
)

// Import names an image, its archive or directory, the source to show, and the expected digest if any.
type Import struct{ Name, From, Source, Digest string }

// Upload imports an image to the server, without the layers that the server already has.
func Upload(ctx context.Context, cli *kit.CLI, api *client.Client, in Import) (*client.Image, error) {
	body, size, err := openImage(ctx, cli, in.From, in.Digest)
	if err != nil {
		return nil, err
	}
	if in.From != "-" && in.Digest == "" {
		stored, isLayout := storedFiles(ctx, api, in.From)
		_, isCompressed := body.(*packed)
		if len(stored) > 0 {
			cli.Notify("skipping %s that the server already has", output.FormatCount(len(stored), "layer"))
			if body, err = withoutLayers(body, stored); err != nil {
				return nil, err
			}
			isCompressed, size = false, unknownSize
		}
		if isLayout && !isCompressed {
			body, size = compress(body), unknownSize
		}
	}
	if body, err = convertXZ(body); err != nil {
		return nil, err
	}
	if _, isCompressing := body.(*compressing); isCompressing {
		size = unknownSize
	}
	image, err := api.ImportImageOfSize(ctx, in.Name, in.Source, body, size)
	if err := errors.Join(err, body.Close()); err != nil {
		return nil, err
	}
	for _, name := range []string{"Dockerfile", "Containerfile", "manifest.json"} {
		if _, err := os.Stat(filepath.Join(in.From, name)); err == nil && image.OCI == nil {
			cli.Notify("the directory has a %s, but was imported as a system image; see muster image build, "+
				"or save the image as an OCI layout", name)
		}
	}
	if listed, err := api.Image(ctx, in.Name); err == nil && listed.Digest == image.Digest {
		image = listed // has the shared size
	}
	return image, nil
}

// SourceOf returns the displayed source of an image: a URL without credentials and query.
func SourceOf(from string) string {
	at, err := url.Parse(from)
	if err != nil || at.Host == "" {
		return from
	}
	at.User, at.RawQuery, at.Fragment = nil, "", ""
	return at.String()
}

const unknownSize = -1

// openImage opens the source of an image as an archive stream, and returns its size in bytes, or unknownSize.
func openImage(ctx context.Context, cli *kit.CLI, from, digest string) (io.ReadCloser, int64, error) {
	body, size, err := openSource(ctx, cli, from)
	if err != nil || digest == "" {
		return body, size, err
	}
	if _, packs := body.(*packed); packs {
		return nil, 0, errors.Join(exit.UsageError(
			"--sha256 is for tar files, but %s is a directory; remove --sha256", output.Quote(from)), body.Close())
	}
	return &verified{ReadCloser: body, want: digest, sum: sha256.New()}, size, nil
}

func openSource(ctx context.Context, cli *kit.CLI, from string) (io.ReadCloser, int64, error) {
	if from == "-" {
		return io.NopCloser(cli.Std.In), sizeOf(cli.Std.In), nil
	}
	if strings.HasPrefix(from, "http://") || strings.HasPrefix(from, "https://") {
		return download(ctx, from)
	}
	info, err := os.Stat(from)
	if err != nil {
		return nil, 0, exit.UsageError("cannot import %s: %w; use a tar file, a directory or a URL",
			output.Quote(from), err)
	}
	if info.IsDir() {
		dir, err := filepath.Abs(from)
		if err != nil {
			return nil, 0, err
		}
		return packImage(ctx, cli, dir), unknownSize, nil
	}
	file, err := os.Open(from)
	return file, sizeOf(file), err
}

// sizeOf returns the size of a regular file, or else unknownSize.
func sizeOf(source io.Reader) int64 {
	if file, isFile := source.(*os.File); isFile {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return info.Size()
		}
	}
	return unknownSize
}

func download(ctx context.Context, from string) (io.ReadCloser, int64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return nil, 0, exit.UsageError("%s is not a URL: %w", output.Quote(from), err)
	}
	request.Header.Set("User-Agent", "muster/"+buildversion.Current())
	request.Header.Set("Accept-Encoding", "identity") // prevents decompression by the transport
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, 0, model.Errorf(model.Unavailable, "the image cannot be downloaded: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		_ = response.Body.Close()
		return nil, 0, model.Errorf(model.Unavailable,
			"the image cannot be downloaded: %s answered %s", SourceOf(from), response.Status)
	}
	return response.Body, response.ContentLength, nil
}

// packed streams a directory as an archive while it is read.
type packed struct {
	*io.PipeReader
	packing errgroup.Group
}

func packImage(ctx context.Context, cli *kit.CLI, dir string) *packed {
	read, write := io.Pipe()
	p := &packed{PipeReader: read}
	p.packing.Go(func() error {
		zipped, err := zstd.NewWriter(write, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
		if err != nil {
			return write.CloseWithError(err)
		}
		left, err := archive.Pack(ctx, zipped, dir)
		err = errors.Join(err, zipped.Close())
		if err == nil && left > 0 {
			cli.Notify("skipped %d devices, pipes, sockets and mounts", left)
		}
		return write.CloseWithError(err)
	})
	return p
}

// Close stops packing and waits for it.
func (p *packed) Close() error {
	return errors.Join(p.PipeReader.Close(), p.packing.Wait())
}

// verified compares the SHA-256 digest at the end of a stream and returns an error if it differs, so that nothing is
// imported.
type verified struct {
	io.ReadCloser
	want string
	sum  hash.Hash
}

func (v *verified) Read(p []byte) (int, error) {
	n, err := v.ReadCloser.Read(p)
	v.sum.Write(p[:n])
	if err == io.EOF {
		if got := hex.EncodeToString(v.sum.Sum(nil)); got != v.want {
			return 0, model.Errorf(model.Invalid,
				"the tar file has the SHA-256 digest %s instead of %s, so it was not imported; download it again, or "+
					"correct --sha256",
				got, v.want)
		}
	}
	return n, err
}

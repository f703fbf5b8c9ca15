package imageupload

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/model"
)

// layerFile matches the paths at which OCI layouts and docker save have layers.
var layerFile = lazy.Regexp(`^(blobs/sha256/[0-9a-f]{64}|[0-9a-f]{64}(\.tar|\.tar\.gz|/layer\.tar))$`)

// minLayerFile is the size below which a layer is sent without asking whether the server has it.
const minLayerFile = 64 << 10

// storedFiles returns the paths of the layers that the server has, in an OCI layout or an uncompressed result of docker
// save. For anything else, and after an error, it returns none: then the import sends and judges everything.
func storedFiles(ctx context.Context, api *client.Client, from string) (files map[string]bool, isLayout bool) {
	listed := listedLayers(from)
	layers := map[string]string{} // digests by path
	add := func(name string, size int64, content io.Reader) {
		if size < minLayerFile || !layerFile().MatchString(name) || len(layers) == model.MaxReported {
			return
		}
		if listed[name] != "" {
			layers[name] = listed[name]
		} else if made, err := archive.CheckLayer(ctx, content, archive.Limits{Size: size}); err == nil {
			layers[name] = made.Digest
		}
	}
	if isLayout = walkLayout(from, add); !isLayout || len(layers) == 0 {
		return nil, isLayout
	}
	var digests []string
	for _, digest := range layers {
		digests = append(digests, digest)
	}
	stored, _ := api.StoredLayers(ctx, digests)
	files = map[string]bool{}
	for name, digest := range layers {
		if slices.Contains(stored, digest) {
			files[name] = true
		}
	}
	return files, true
}

// SavedImage is an entry of the manifest.json of docker save, with paths in its archive.
type SavedImage struct {
	Config string
	Layers []string
}

// LayerList is the part of an image's configuration that has the digests of its uncompressed layers.
type LayerList struct {
	RootFS struct {
		DiffIDs []string `json:"diff_ids"`
	}
}

// listedLayers returns the digests that the result of docker save gives its layers, by path. That spares reading them.
func listedLayers(from string) map[string]string {
	decode := func(file string, to any) {
		walkLayout(from, func(name string, _ int64, content io.Reader) {
			if name == path.Clean(file) {
				_ = json.NewDecoder(io.LimitReader(content, 4<<20)).Decode(to) // the server reports damage
			}
		})
	}
	var images []SavedImage
	decode("manifest.json", &images)
	if len(images) != 1 {
		return nil
	}
	var config LayerList
	decode(images[0].Config, &config)
	if len(config.RootFS.DiffIDs) != len(images[0].Layers) {
		return nil
	}
	digests := map[string]string{}
	for i, name := range images[0].Layers {
		digests[path.Clean(name)] = config.RootFS.DiffIDs[i]
	}
	return digests
}

// walkLayout calls visit for the files of a directory or tar file that may be layers, and reports whether it is a
// layout.
func walkLayout(from string, visit func(name string, size int64, content io.Reader)) (layout bool) {
	if _, err := os.Stat(filepath.Join(from, "oci-layout")); err == nil {
		blobs, _ := os.ReadDir(filepath.Join(from, "blobs", "sha256"))
		for _, blob := range blobs {
			name := "blobs/sha256/" + blob.Name()
			if f, size := openRegular(filepath.Join(from, name)); f != nil {
				visit(name, size, f)
				_ = f.Close()
			}
		}
		return true
	}
	f, _ := openRegular(from)
	if f == nil {
		return false
	}
	defer f.Close()
	for entries := tar.NewReader(f); ; {
		h, err := entries.Next()
		if err != nil {
			return layout && errors.Is(err, io.EOF)
		}
		name := path.Clean(h.Name)
		if h.Typeflag == tar.TypeLink { // the server would refuse a link to a file that is left out
			return false
		}
		layout = layout || name == "oci-layout" || name == "manifest.json"
		visit(name, h.Size, entries)
	}
}

// openRegular returns nil for anything but a regular file: a pipe can be read only once.
func openRegular(name string) (*os.File, int64) {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() {
		return nil, 0
	}
	f, _ := os.Open(name)
	return f, info.Size()
}

// withoutLayers streams a tar file or a packed directory without some of its files. It takes over from.
func withoutLayers(from io.ReadCloser, files map[string]bool) (io.ReadCloser, error) {
	var plain io.Reader = from
	finish := func() {}
	if _, zipped := from.(*packed); zipped {
		unzipped, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, errors.Join(err, from.Close())
		}
		plain, finish = unzipped, unzipped.Close
	}
	read, write := io.Pipe()
	p := &packed{PipeReader: read}
	p.packing.Go(func() error {
		defer from.Close()
		defer finish()
		return write.CloseWithError(copyWithout(tar.NewWriter(write), tar.NewReader(plain), files))
	})
	return p, nil
}

func copyWithout(to *tar.Writer, from *tar.Reader, files map[string]bool) error {
	for {
		h, err := from.Next()
		if errors.Is(err, io.EOF) {
			return to.Close()
		}
		if err != nil {
			return err
		}
		if files[path.Clean(h.Name)] {
			continue
		}
		h.Format = tar.FormatPAX
		if err := to.WriteHeader(h); err != nil {
			return err
		}
		if _, err := io.Copy(to, from); err != nil {
			return err
		}
	}
}

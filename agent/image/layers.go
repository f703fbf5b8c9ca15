package image

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/sys/fscall"
	"github.com/muster-cloud/muster/model"
)

// The layers of all OCI images are in one directory, each named by the hex digits of its digest. In place of a tree, an
// OCI image has links to its layers, named by their positions. A layer is in use while a link leads to it.
const (
	layersDir     = "layers"    // in pulledDir
	pendingPrefix = ".pending-" // an image whose layers are being pulled
	emptyLayer    = "empty"     // below all others, because an overlay needs one

	maxManifest    = 16 << 20
	parallelLayers = 3
	// fewEntries is the size of a layer up to which its files are synced one by one. Syncing the file system waits for
	// what instances have written too.
	fewEntries = 64
)

func (s *Store) layer(digest string) string {
	return filepath.Join(s.pulled(), layersDir, hexOf(digest))
}

// isManifest reports whether a download is the manifest of an OCI image, and not the archive of a tree.
func isManifest(part *os.File) bool {
	const start = `{"digest":`
	first := make([]byte, len(start))
	_, err := part.ReadAt(first, 0)
	return err == nil && string(first) == start
}

// platformOf returns the image for this node from a manifest.
func platformOf(part *os.File, digest string) (*model.ImagePlatform, error) {
	var m model.ImageManifest
	if err := json.NewDecoder(io.NewSectionReader(part, 0, maxManifest)).Decode(&m); err != nil || m.Digest != digest {
		return nil, &mismatch{"its manifest on the server is damaged: pull or import the image again"}
	}
	p := m.Platform(runtime.GOARCH)
	if p == nil {
		return nil, model.Errorf(model.Invalid, "the server does not have it for %s: pull it again", runtime.GOARCH)
	}
	for _, l := range p.Layers {
		if err := model.CheckDigest("layer", l.Digest); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// assemble pulls the missing layers of a manifest, and publishes the image.
func (p *Puller) assemble(ctx context.Context, part *os.File, img Image) (err error) {
	if img.OCI, err = platformOf(part, img.Digest); err != nil {
		return err
	}
	var sum model.ImageLayer
	for _, l := range img.OCI.Layers {
		sum.Size, sum.Unpacked, sum.Entries = sum.Size+l.Size, sum.Unpacked+l.Unpacked, sum.Entries+l.Entries
	}
	if err := p.o.Limits.CheckSum(sum.Size, sum.Unpacked, sum.Entries); err != nil {
		return err
	}
	pending := filepath.Join(p.o.Store.pulled(), pendingPrefix+hexOf(img.Digest))
	defer func() {
		if err != nil && ctx.Err() == nil { // frees the disk, which may be full
			err = errors.Join(err, os.RemoveAll(pending), p.removeUnusedLayers())
		}
	}()
	if err := p.link(pending, img.OCI.Layers); err != nil {
		return err
	}
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(parallelLayers)
	for _, l := range img.OCI.Layers {
		group.Go(func() error { return p.pullLayer(failed, l.Digest, sum.Size) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if img.Lower, err = addParents(filepath.Join(pending, treeName), p.o.Store.lower(img.OCI.Layers)); err != nil {
		return err
	}
	return p.publish(pending, img)
}

// link creates the directory of an image with the links to its layers, which protects these from removal.
func (p *Puller) link(dir string, layers []model.ImageLayer) error {
	p.layers.Lock()
	defer p.layers.Unlock()
	tree := filepath.Join(dir, treeName)
	err := errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Join(tree, emptyLayer), 0o755),
		os.MkdirAll(filepath.Join(p.o.Store.pulled(), layersDir), 0o700))
	err = errors.Join(err, os.Mkdir(filepath.Join(dir, layeredName), 0o700))
	for n := 0; n < len(layers) && err == nil; n++ {
		target := filepath.Join("..", "..", layersDir, hexOf(layers[n].Digest))
		err = os.Symlink(target, filepath.Join(tree, strconv.Itoa(n)))
	}
	return err
}

// lower returns the option lowerdir of overlayfs. That refuses a layer twice, and only the upper one has an effect.
func (s *Store) lower(layers []model.ImageLayer) string {
	var names []string
	seen := map[string]bool{}
	for n, l := range slices.Backward(layers) {
		if !seen[l.Digest] {
			names, seen[l.Digest] = append(names, strconv.Itoa(n)), true
		}
		if archive.IsOpaque(s.layer(l.Digest)) {
			break
		}
	}
	return strings.Join(append(names, emptyLayer), ":")
}

func (p *Puller) publish(pending string, img Image) error {
	text, err := json.Marshal(img)
	if err == nil {
		err = os.WriteFile(filepath.Join(pending, aboutName), append(text, '\n'), 0o600)
	}
	if err == nil {
		err = errors.Join(syncPath(filepath.Join(p.o.Store.pulled(), layersDir)), syncTree(pending))
	}
	if err != nil {
		return err
	}
	p.layers.Lock()
	defer p.layers.Unlock()
	at := filepath.Join(p.o.Store.pulled(), hexOf(img.Digest))
	if err := os.RemoveAll(at); err != nil { // an earlier copy whose metadata is damaged
		return err
	}
	return os.Rename(pending, at)
}

// pullLayer downloads and unpacks a layer, unless the node has it. packed is the size of its whole image.
func (p *Puller) pullLayer(ctx context.Context, digest string, packed int64) error {
	key := layersDir + "-" + hexOf(digest)
	j := p.join(key)
	defer p.leave(key, j)
	select {
	case j.turn <- struct{}{}:
		defer func() { <-j.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if _, err := os.Lstat(p.o.Store.layer(digest)); err == nil {
		return nil
	}
	unpack := func(part *os.File) error { return p.unpackLayer(ctx, part, digest, packed) }
	return p.fetch(ctx, p.o.Store.layer(digest)+partSuffix, digest, unpack)
}

func (p *Puller) unpackLayer(ctx context.Context, part *os.File, digest string, packed int64) error {
	tmp, err := os.MkdirTemp(p.o.Store.pulled(), makePrefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp) // no effect after the rename below
	limits := p.o.Limits
	limits.Size = packed
	made, err := archive.UnpackLayer(ctx, tmp, io.NewSectionReader(part, 0, 1<<62), limits)
	refused, ok := errors.AsType[*archive.Refused](err)
	if ok && !refused.Large || err == nil && made.Digest != digest {
		return &mismatch{fmt.Sprintf("a layer is damaged on the server: delete images/%s.layer in its data directory, "+
			"and pull or import the image again", hexOf(digest))}
	}
	if err != nil {
		return err
	}
	sync := fscall.SyncfsAt
	if made.Entries <= fewEntries {
		sync = syncTree
	}
	if err := errors.Join(os.Chmod(tmp, 0o755), sync(tmp)); err != nil {
		return err
	}
	return os.Rename(tmp, p.o.Store.layer(digest))
}

// syncTree writes the files and directories of a tree to the disk.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() && !entry.Type().IsRegular() {
			return err
		}
		return syncPath(path)
	})
}

func syncPath(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

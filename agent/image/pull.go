package image

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/sys/fscall"
	"github.com/muster-cloud/muster/model"
)

// Images from a server are in a directory that only root can enter, because they may contain set-UID programs. Each has
// a subdirectory with its tree and its metadata, named by the hex digits of its digest. No image of the node can have
// the name pulledDir.
const (
	pulledDir   = ".pulled"
	treeName    = "root"
	aboutName   = "image.json"
	layeredName = "layered"  // marks an OCI image
	partPrefix  = ".part-"   // an incomplete archive
	makePrefix  = ".making-" // a tree that is being unpacked
	gonePrefix  = ".gone-"   // a tree that is being deleted
	hexPrefix   = "sha256:"
)

// Source provides the archives of images. *client.Client implements it.
type Source interface {
	// OpenImage reads the archive of a digest from an offset on, and returns the size of the whole archive, in bytes.
	OpenImage(ctx context.Context, digest string, offset int64) (io.ReadCloser, int64, error)
}

// PullerOptions configures a Puller. Store and From are required.
type PullerOptions struct {
	Store  *Store
	From   Source
	Limits archive.Limits
	Keep   time.Duration // how long unused images are retained; 0: 24 h
	Stall  time.Duration // time without data after which a download reconnects and continues; 0: 30 s
	Pause  time.Duration // maximum pause between attempts; 0: 10 s
	Logger *slog.Logger  // nil: none
}

// Puller downloads images from a server and removes unused ones. A store has at most one Puller.
type Puller struct {
	o    PullerOptions
	once sync.Once // removes what a crash has left
	mu   sync.Mutex
	jobs map[string]*job // present pulls, by digest

	layers  sync.Mutex  // held while links to layers are created, or unused layers are removed
	swept   atomic.Bool // Retire has looked for unused layers since the start, without an error
	removed atomic.Int64
}

// job is a pull that several callers may wait for. One of them at a time does the work.
type job struct {
	turn    chan struct{} // full while a caller does the work
	waiting int
	failed  int // number of attempts that ended with a final error
	err     error
}

// NewPuller returns a Puller. It changes nothing on the disk.
func NewPuller(o PullerOptions) *Puller {
	o.Keep = cmp.Or(o.Keep, 24*time.Hour)
	o.Stall = cmp.Or(o.Stall, 30*time.Second)
	o.Pause = cmp.Or(o.Pause, 10*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &Puller{o: o, jobs: map[string]*job{}}
}

// Has reports whether the image of a digest is on the node.
func (p *Puller) Has(digest string) bool {
	_, err := p.o.Store.Resolve("", digest)
	return err == nil
}

// Pull downloads the image of a digest, unless the node has it, and returns when the image is available. It continues
// interrupted downloads, even after a restart of the server or of this process, and retries until ctx ends. Concurrent
// calls for the same digest share one download. An error is final and leaves no files: the server does not have the
// image, the archive is damaged, or the disk is full.
func (p *Puller) Pull(ctx context.Context, name, digest string) error {
	if err := model.CheckDigest("imageDigest", digest); err != nil {
		return err
	}
	p.once.Do(p.sweep)
	j := p.join(digest)
	defer p.leave(digest, j)
	p.mu.Lock()
	failed := j.failed
	p.mu.Unlock()
	select {
	case j.turn <- struct{}{}:
		defer func() { <-j.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if p.Has(digest) {
		return nil
	}
	p.mu.Lock()
	fresh, err := j.failed == failed, j.err
	p.mu.Unlock()
	if !fresh {
		return err // the pull that this call has waited for failed
	}
	err = p.pull(ctx, name, digest)
	if err != nil && ctx.Err() == nil {
		p.mu.Lock()
		j.failed, j.err = j.failed+1, err
		p.mu.Unlock()
	}
	return err
}

func (p *Puller) join(digest string) *job {
	p.mu.Lock()
	defer p.mu.Unlock()
	j := p.jobs[digest]
	if j == nil {
		j = &job{turn: make(chan struct{}, 1)}
		p.jobs[digest] = j
	}
	j.waiting++
	return j
}

func (p *Puller) leave(digest string, j *job) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if j.waiting--; j.waiting == 0 {
		delete(p.jobs, digest)
	}
}

// freshTries is the maximum number of downloads of an archive that turns out damaged after it was put together from
// several attempts.
const freshTries = 3

// pull downloads and unpacks an image.
func (p *Puller) pull(ctx context.Context, name, digest string) error {
	began := time.Now()
	img := Image{Name: name, Digest: digest, Source: "the server", Created: began.UTC()}
	if err := os.MkdirAll(p.o.Store.pulled(), 0o700); err != nil {
		return fmt.Errorf("image store: %w", err)
	}
	part := filepath.Join(p.o.Store.pulled(), partPrefix+hexOf(digest))
	err := p.fetch(ctx, part, digest, func(part *os.File) error {
		if isManifest(part) {
			return p.assemble(ctx, part, img)
		}
		return p.unpack(ctx, part, img)
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return full(fmt.Errorf("pull image %s: %w", name, err), p.o.Store.dir)
	}
	p.o.Logger.Info("an image was pulled", "image", name, "digest", digest, "took", time.Since(began))
	return nil
}

// fetch downloads the file of a digest to a path, and passes it to use.
func (p *Puller) fetch(ctx context.Context, path, digest string, use func(*os.File) error) error {
	for try := 1; ; try++ {
		resumed, err := p.try(ctx, path, digest, use)
		if _, wrong := errors.AsType[*mismatch](err); !wrong || !resumed || try == freshTries || ctx.Err() != nil {
			return err
		}
		p.o.Logger.Warn("the partial download of an image was damaged; downloading it again",
			"digest", digest, "err", err)
	}
}

// try makes one attempt, and reports whether it used parts of earlier ones. If ctx ends, the incomplete file is
// retained for the next attempt.
func (p *Puller) try(ctx context.Context, path, digest string, use func(*os.File) error) (resumed bool, err error) {
	part, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return false, err
	}
	defer func() {
		if err == nil || ctx.Err() == nil {
			err = errors.Join(err, os.Remove(part.Name()))
		}
		err = errors.Join(err, part.Close())
	}()
	if resumed, err = p.download(ctx, part, digest); err != nil {
		return resumed, err
	}
	return resumed, use(part)
}

// full adds the next step to the error of a full disk.
func full(err error, dir string) error {
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return model.Errorf(model.Unavailable,
			"%w: free some space on the disk of %s, then start the instance again", err, dir)
	}
	return err
}

// mismatch is the error for an archive that does not contain the expected image.
type mismatch struct{ why string }

func (m *mismatch) Error() string { return m.why }

// unpack unpacks a complete archive, and publishes the image if its digest is the expected one.
func (p *Puller) unpack(ctx context.Context, part *os.File, img Image) error {
	if _, err := part.Seek(0, io.SeekStart); err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(p.o.Store.pulled(), makePrefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp) // no effect after the rename below
	tree := filepath.Join(tmp, treeName)
	if err := errors.Join(os.Mkdir(tree, 0o755), os.Chmod(tree, 0o755)); err != nil {
		return err
	}
	info, err := part.Stat()
	if err != nil {
		return err
	}
	limits := p.o.Limits
	limits.Size = info.Size()
	made, err := archive.Unpack(ctx, tree, part, limits)
	if refused, ok := errors.AsType[*archive.Refused](err); ok && !refused.Large {
		return &mismatch{refused.Error()}
	}
	if err != nil {
		return err
	}
	if made.Digest != img.Digest {
		return &mismatch{fmt.Sprintf("the downloaded image has the digest %s, not %s: the server's copy is damaged; import the image again", made.Digest, img.Digest)}
	}
	text, err := json.MarshalIndent(img, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(tmp, aboutName), append(text, '\n'), 0o600); err != nil {
		return err
	}
	if err := fscall.SyncfsAt(tmp); err != nil { // otherwise a power failure could leave an incomplete tree
		return err
	}
	return os.Rename(tmp, filepath.Join(p.o.Store.pulled(), hexOf(img.Digest)))
}

// sweep removes the trees that a crash has left. Incomplete archives remain, because their downloads continue.
func (p *Puller) sweep() {
	for _, prefix := range []string{makePrefix, gonePrefix} {
		left, _ := filepath.Glob(filepath.Join(p.o.Store.pulled(), prefix+"*")) // the pattern is valid
		for _, path := range left {
			if err := os.RemoveAll(path); err != nil {
				p.o.Logger.Warn("the remains of an interrupted pull could not be removed", "path", path, "err", err)
			}
		}
	}
}

func hexOf(digest string) string { return strings.TrimPrefix(digest, hexPrefix) }

func (s *Store) pulled() string { return filepath.Join(s.dir, pulledDir) }

// Resolve returns the image that an instance starts from: with a digest, the image pulled from the server, otherwise
// the node's own image of that name. driver.ErrNoImage: the node does not have it.
func (s *Store) Resolve(name, digest string) (Image, error) {
	if digest == "" {
		return s.Find(name)
	}
	if err := model.CheckDigest("imageDigest", digest); err != nil {
		return Image{}, err
	}
	at := filepath.Join(s.pulled(), hexOf(digest))
	text, err := os.ReadFile(filepath.Join(at, aboutName))
	if errors.Is(err, fs.ErrNotExist) {
		return Image{}, fmt.Errorf("%w: %s with the digest %s has not been pulled", driver.ErrNoImage, name, digest)
	}
	if err != nil {
		return Image{}, fmt.Errorf("image %s: %w", digest, err)
	}
	img := Image{}
	if json.Unmarshal(text, &img) != nil { // damaged; the tree is complete without it, and its path contains the digest
		if exists(at, layeredName) {
			return Image{}, fmt.Errorf("%w: the metadata of %s is damaged", driver.ErrNoImage, at) // it is pulled again
		}
		img = Image{Name: name, Source: "unknown: " + filepath.Join(at, aboutName) + " is damaged"}
	}
	img.Digest, img.Path = digest, filepath.Join(at, treeName)
	img.look()
	return img, nil
}

// Pulled returns the images pulled from a server, sorted by digest.
func (s *Store) Pulled() ([]Image, error) {
	entries, err := os.ReadDir(s.pulled())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list images: %w", err)
	}
	var images []Image
	for _, entry := range entries {
		digest := hexPrefix + entry.Name()
		if model.CheckDigest("digest", digest) != nil {
			continue
		}
		img, err := s.Resolve("", digest)
		if errors.Is(err, driver.ErrNoImage) {
			continue // removed meanwhile
		}
		if err != nil {
			return nil, err
		}
		images = append(images, img)
	}
	return images, nil
}

package transfer

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/internal/image/oci"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/store/images"
)

// imageSource implements base.ImageSource: it pulls from OCI registries into the store of images.
type imageSource struct {
	*images.Store
	files *Files
}

// The registry finds this ability by a type assertion.
var _ interface {
	Inspect(ctx context.Context, reference string, login model.RegistryLogin, archs []string) (model.Image, error)
} = imageSource{}

// ImageSource returns what pulls images for the registry.
func (f *Files) ImageSource() base.ImageSource { return imageSource{f.Images, f} }

func (s imageSource) openRepository(
	ctx context.Context, reference string, login model.RegistryLogin, waiting func(error),
) (*oci.Repository, error) {
	ref, err := imageref.Parse(reference)
	if err != nil {
		return nil, model.InvalidField("reference", "%v", err)
	}
	return oci.Options{DefaultRegistry: s.files.DefaultRegistry, Waiting: waiting}.Open(ctx, ref, login)
}

func (s imageSource) Pull(ctx context.Context, order base.PullOrder) error {
	began := time.Now()
	progress := &pullProgress{to: order.Progress}
	repository, err := s.openRepository(ctx, order.Reference, order.Login, progress.reportPause)
	if err != nil {
		return err
	}
	defer repository.Close()
	img, release, err := s.Resolve(ctx, repository, order.Architectures)
	if err != nil {
		return err
	}
	defer release()
	kept, err := s.Add(ctx, img, progress.reportBytes)
	if err != nil {
		return err
	}
	defer kept.Release()
	if err := s.files.Replicate(ctx); err != nil {
		return err
	}
	if err := order.Keep(kept.Image()); err != nil {
		return err
	}
	s.files.Log.Info("an image was pulled",
		"reference", order.Reference, "digest", kept.Digest, "took", time.Since(began))
	return nil
}

func (s imageSource) Inspect(
	ctx context.Context, reference string, login model.RegistryLogin, architectures []string,
) (model.Image, error) {
	repository, err := s.openRepository(ctx, reference, login, nil)
	if err != nil {
		return model.Image{}, err
	}
	defer repository.Close()
	img, release, err := s.Resolve(ctx, repository, architectures)
	if err != nil {
		return model.Image{}, err
	}
	defer release()
	manifest := model.ImageManifest{Digest: img.Digest}
	for _, p := range img.Platforms {
		p.Boot = model.IsSystemd(p.Config.Run(nil, nil)) // without the layers, only the command can tell
		manifest.Platforms = append(manifest.Platforms, p.ImagePlatform)
	}
	return manifest.Image(), nil
}

func (s imageSource) Digest(ctx context.Context, reference string, login model.RegistryLogin) (string, error) {
	repository, err := s.openRepository(ctx, reference, login, nil)
	if err != nil {
		return "", err
	}
	defer repository.Close()
	return repository.Digest(ctx)
}

// verifyTime is shorter than the timeout of clients, so that they get the reason.
const verifyTime = 8 * time.Second

func (imageSource) Verify(ctx context.Context, login model.RegistryLogin) error {
	ctx, cancel := context.WithTimeout(ctx, verifyTime)
	defer cancel()
	return oci.Verify(ctx, login)
}

// pullProgress merges the pauses that a registry asks for into the progress of a pull.
type pullProgress struct {
	to images.Progress

	mu           sync.Mutex
	bytes, total int64
}

func (p *pullProgress) reportBytes(bytes, total int64, problem error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytes, p.total = bytes, total
	p.to(bytes, total, problem)
}

func (p *pullProgress) reportPause(reason error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.to(p.bytes, p.total, reason)
}

package transfer

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// sweepInterval is the interval at which unused archives are garbage-collected.
const sweepInterval = time.Minute

// Sweep periodically deletes archives that no image and no instance needs, and unused uploads.
func (f *Files) Sweep(ctx context.Context) error {
	for {
		if f.Registry.Ready() == nil {
			f.sweepUploads(ctx)
			removed, err := f.Images.Sweep(f.Registry.Catalog.ImageDigests)
			if err != nil {
				f.Log.Warn("an unused archive could not be deleted; retrying", "err", err)
			}
			for _, digest := range removed {
				f.Log.Info("an unused archive was deleted", "digest", digest)
			}
		}
		if !delay.Sleep(ctx, sweepInterval) {
			return nil
		}
	}
}

// sweepUploads deletes the uploads that no service has needed for upload.Grace.
func (f *Files) sweepUploads(ctx context.Context) {
	ctx = model.WithPrincipal(ctx, model.Principal{Role: model.Admin})
	removed, err := f.Uploads.Sweep(func(checksum string) bool { return f.Registry.Catalog.UsesUpload(ctx, checksum) })
	if err != nil {
		f.Log.Warn("an unused upload could not be deleted; retrying", "err", err)
	}
	for _, checksum := range removed {
		f.Log.Info("an unused upload was deleted", "sha256", checksum)
	}
}

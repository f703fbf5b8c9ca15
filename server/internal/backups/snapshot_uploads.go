package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/internal/image/scrub"
	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/transfer"
)

// addUploads adds the uploads and mounted files in use to a backup. Unlike images, they are always included: the
// server may have the only copy. The manifest lists missing and damaged ones.
func (b *Backups) addUploads(ctx context.Context, s *snapshot, state *model.State, used []string) (err error) {
	faults := map[string]string{}
	for _, checksum := range slices.Compact(slices.Sorted(slices.Values(used))) {
		if faults[checksum], err = b.addUpload(ctx, s, checksum); err != nil {
			return err
		}
	}
	for _, id := range b.Registry.UnsavedFillParts() { // the recovery names a volume that then lacks one
		if _, isAdded := faults[id]; isAdded {
			continue
		}
		if _, err := b.addUpload(ctx, s, id); err != nil {
			return err
		}
	}
	for _, service := range slices.Concat(state.Services, releasesAsServices(state)) {
		for _, checksum := range service.StoredFiles() {
			if fault := faults[checksum]; fault != "" {
				b.Log.Warn("the upload of a service is not in the backup; upload the files again",
					"service", service.ID, "sha256", checksum, "reason", fault)
				s.manifest.UploadsLeftOut = append(s.manifest.UploadsLeftOut,
					fmt.Sprintf("%s (%s, %s)", service.Name, service.ID, fault))
			}
		}
	}
	return nil
}

// releasesAsServices returns for each release a service with its files.
func releasesAsServices(state *model.State) (services []*model.Service) {
	for _, r := range state.Releases {
		services = append(services, &model.Service{
			ID:        model.ServiceID(r.ID),
			Name:      r.Spec.Name,
			DeployURL: r.Spec.DeployURL,
			Runtime:   r.Spec.Runtime,
		})
	}
	return services
}

// addUpload adds an intact upload to a backup. For any other, it returns "missing" or "damaged".
func (b *Backups) addUpload(ctx context.Context, s *snapshot, checksum string) (fault string, err error) {
	f, err := os.Open(filepath.Join(b.DataDir, transfer.UploadsDir, checksum))
	if err != nil && b.isMarkedDamaged(checksum) {
		return "damaged", nil
	} else if errors.Is(err, os.ErrNotExist) {
		return "missing", nil
	} else if err != nil {
		return "", err
	}
	defer f.Close()
	if upload.Verify(checksum, &cancelable{ctx, f}) != nil {
		return "damaged", ctx.Err()
	}
	return "", s.add(f.Name())
}

func (b *Backups) isMarkedDamaged(checksum string) bool {
	_, err := os.Stat(filepath.Join(b.DataDir, transfer.UploadsDir, scrub.DamagedPrefix+checksum))
	return err == nil
}

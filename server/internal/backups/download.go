package backups

import (
	"context"
	"net/http"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/transfer"
)

// Download sends a backup: GET /backup?images=true. An error after the first byte closes the connection, so clients
// have to verify the backup with backup.Read.
func (b *Backups) Download(mayDownload func(model.Principal) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began, by := time.Now(), model.PrincipalOf(r.Context())
		control := http.NewResponseController(w)
		_ = control.SetWriteDeadline(time.Now().Add(snapshotTime + transfer.StallTimeout))
		s, err := b.snapshotFor(r, mayDownload)
		if err != nil {
			b.Registry.AuditRefused(by, err)
			b.Refuse(w, err)
			return
		}
		defer func() { _ = s.close() }()
		w.Header().Set("Content-Type", "application/zstd")
		out := &counted{to: b.NewDownload(w, r)}
		if err := s.write(r.Context(), out); err != nil {
			b.Log.Warn("a backup download was interrupted", "key", by.Key, "bytes", out.n, "err", err)
			panic(http.ErrAbortHandler) // closes the connection, which is the only way to signal the error
		}
		b.Log.Info("a backup was sent", "key", by.Key,
			"revision", s.manifest.Revision, "bytes", out.n, "took", time.Since(began))
		b.note(r.Context(), &model.Backup{
			At:       s.manifest.CreatedAt,
			Revision: s.manifest.Revision,
			Size:     out.n,
			Target:   "muster backup create",
		})
	})
}

// snapshotTime limits the time to copy the database.
const snapshotTime = 10 * time.Minute

func (b *Backups) snapshotFor(r *http.Request, mayDownload func(model.Principal) error) (*snapshot, error) {
	if err := mayDownload(model.PrincipalOf(r.Context())); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), snapshotTime)
	defer cancel()
	if r.URL.Query().Get("images") == "true" {
		return b.snapshot(ctx, ImagesInside)
	}
	return b.snapshot(ctx, NoImages)
}

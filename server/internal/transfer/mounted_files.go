package transfer

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"

	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry"
)

// mountedFiles implements base.MountedFiles. Mounted files are in the directory of uploads, so they are checked,
// copied between servers, backed up and deleted in the same way.
type mountedFiles struct{ *Files }

var _ registry.MountedFileWriter = mountedFiles{}

// MountedFiles returns the store of the files that apps mount.
func (f *Files) MountedFiles() base.MountedFiles { return mountedFiles{f} }

func (f mountedFiles) key(ctx context.Context) (upload.MountKey, error) {
	secret, err := f.EnsureSecret(ctx, "mounted files", rand.Text())
	return upload.MountKey(secret), err
}

func (f mountedFiles) ID(ctx context.Context, checksum string) (string, error) {
	key, err := f.key(ctx)
	if err != nil {
		return "", err
	}
	return key.ID(checksum), nil
}

func (f mountedFiles) Retain(id string) error { return f.Uploads.RetainMount(id) }

func (f mountedFiles) ReadFile(id string) ([]byte, error) {
	stored, err := f.Uploads.Open(id)
	if err != nil {
		return nil, err
	}
	defer stored.Close()
	content, err := upload.FileIn(stored)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(content)
}

// Store implements registry.MountedFileWriter. The checksum gives access to the content, so the audit log gets the id.
func (f mountedFiles) Store(
	ctx context.Context, from io.Reader, size int64, verify func() error,
) (u model.Upload, err error) {
	key, err := f.key(ctx)
	if err != nil {
		return u, err
	}
	if u.SHA256, u.Size, err = f.Uploads.PutMount(ctx, key, from, size, verify); err != nil {
		return u, err
	}
	if err := f.Replicate(ctx); err != nil {
		return u, err
	}
	return u, f.Registry.Catalog.AuditUpload(ctx, model.Upload{URL: "mounted file " + key.ID(u.SHA256)})
}

// PutMountedFile serves PUT /mounted-files.
func (f *Files) PutMountedFile() http.Handler { return f.handleUpload(f.storeMountedFile) }

func (f *Files) storeMountedFile(r *http.Request, control *http.ResponseController) (model.Upload, error) {
	ctx := r.Context()
	body, stop := f.Receive(r, control)
	defer stop()
	return mountedFiles{f}.Store(ctx, body, r.ContentLength, func() error { return body.check(r) })
}

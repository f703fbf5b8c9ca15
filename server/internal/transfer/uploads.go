package transfer

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/muster-cloud/muster/internal/volume/upload"
	"github.com/muster-cloud/muster/model"
)

// handleUpload stores the body of a request, which may have a Content-Digest. It sends the result as JSON.
func (f *Files) handleUpload[T any](store func(*http.Request, *http.ResponseController) (T, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.SetWriteDeadline(time.Time{}) // a deadline that has passed cannot always be extended
		stored, err := store(r, control)
		_ = control.SetWriteDeadline(time.Now().Add(StallTimeout))
		if err != nil {
			f.Registry.AuditRefused(model.PrincipalOf(r.Context()), err)
			f.Refuse(w, err)
			f.linger(w)
			return
		}
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		_ = json.NewEncoder(w).Encode(stored)
	})
}

// PutUpload serves PUT /uploads/NAME, with a tar file or an executable as the body.
func (f *Files) PutUpload() http.Handler { return f.handleUpload(f.storeUpload) }

func (f *Files) storeUpload(r *http.Request, control *http.ResponseController) (u model.Upload, err error) {
	name := r.PathValue("name")
	if err := model.CheckName("name", name); err != nil {
		return u, err
	}
	body, stop := f.Receive(r, control)
	defer stop()
	if u.SHA256, u.Size, err = f.Uploads.Put(body, r.ContentLength, func() error { return body.check(r) }); err != nil {
		return u, err
	}
	if err := f.Replicate(r.Context()); err != nil {
		return u, err
	}
	u.URL = model.UploadURL(u.SHA256, name)
	return u, f.Registry.Catalog.AuditUpload(r.Context(), u)
}

// GetUpload sends an upload: GET /uploads/SHA256, with support for ranges. A node gets only the uploads of the
// services that it runs. It gets their mounted files by id in the same way.
func (f *Files) GetUpload() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		checksum := r.PathValue("sha256")
		if model.PrincipalOf(r.Context()).Role != model.Admin && !f.Registry.Catalog.UsesUpload(r.Context(), checksum) {
			f.Refuse(w, upload.Missing(checksum))
			return
		}
		file, err := f.Uploads.Open(checksum)
		if model.CodeOf(err) == model.NotFound {
			f.FetchMissing(r.Context())
			file, err = f.Uploads.Open(checksum)
		}
		if err != nil {
			f.Refuse(w, err)
			return
		}
		defer file.Close()
		w.Header().Set("Content-Type", "application/octet-stream")
		f.send(w, r, file, checksum)
	})
}

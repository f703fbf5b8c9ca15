package transfer

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// ImportCheck refuses a caller who may not store an image under a name.
type ImportCheck func(caller model.Principal, name string) error

// PutImage imports an image: PUT /images/NAME?source=TEXT with the archive as the body. The checksum can be sent in
// Content-Digest (RFC 9530) as a header or trailer. A request with a trailer has no Content-Length, and can announce
// its size with &size=BYTES, so that an archive over the limit is refused at once. The response is the image as JSON.
func (f *Files) PutImage(mayImport ImportCheck) http.Handler {
	return f.handleUpload(func(r *http.Request, control *http.ResponseController) (*model.Image, error) {
		return f.importImage(r, control, mayImport)
	})
}

func (f *Files) importImage(r *http.Request, control *http.ResponseController, mayImport ImportCheck) (*model.Image, error) {
	ctx, name := r.Context(), r.PathValue("name")
	if err := mayImport(model.PrincipalOf(ctx), name); err != nil { // before the body is read
		return nil, err
	}
	if err := model.CheckName("name", name); err != nil {
		return nil, err
	}
	announced, _ := strconv.ParseInt(r.URL.Query().Get("size"), 10, 64) // Import counts in any case
	if err := f.Images.CheckSize(max(announced, r.ContentLength)); err != nil {
		return nil, err
	}
	began := time.Now()
	body, stop := f.Receive(r, control)
	defer stop()
	kept, err := f.Images.Import(ctx, body, func() error { return body.check(r) })
	if err != nil {
		return nil, err
	}
	defer kept.Release()
	if err := f.Replicate(ctx); err != nil {
		return nil, err
	}
	imported := kept.Image()
	imported.Name, imported.Source = name, r.URL.Query().Get("source")
	image, _, err := f.Registry.Catalog.PutImage(ctx, imported)
	if err == nil {
		f.Log.Info("an image was imported", "image", name, "digest", kept.Digest, "took", time.Since(began))
	}
	return image, err
}

// GetImage sends an archive, or the manifest or a layer of an OCI image:
// GET /images/blobs/DIGEST, with support for ranges.
func (f *Files) GetImage() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		digest := r.PathValue("digest")
		file, err := f.Images.Open(digest)
		if model.CodeOf(err) == model.NotFound {
			f.FetchMissing(r.Context())
			file, err = f.Images.Open(digest)
		}
		if err != nil {
			f.Refuse(w, err)
			return
		}
		defer file.Close()
		kind := "application/octet-stream"
		if strings.HasSuffix(file.Name(), ".zst") {
			kind = "application/zstd"
		}
		w.Header().Set("Content-Type", kind)
		f.send(w, r, file, digest)
	})
}

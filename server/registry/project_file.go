package registry

import (
	"context"
	"io"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// MountedFileWriter is an optional ability of Deps.MountedFiles.
type MountedFileWriter interface {
	// Store stores the tar file of a mount. size is -1 if it is unknown. verify, unless nil, may refuse what was read.
	Store(ctx context.Context, from io.Reader, size int64, verify func() error) (model.Upload, error)
}

// UploadMountedFile stores the tar file of a mount. UNAVAILABLE: there is no MountedFileWriter.
func (r *Registry) UploadMountedFile(ctx context.Context, from io.Reader, size int64) (checksum string, err error) {
	files, ok := r.MountedFiles.(MountedFileWriter)
	if !ok {
		return "", model.Errorf(model.Unavailable, "this server stores no mounted files: use a named volume")
	}
	stored, err := files.Store(ctx, from, size, nil)
	return stored.SHA256, err
}

// IsNodeImage reports whether an image is built in or installed on a node, so that it needs no pull.
func (r *Registry) IsNodeImage(name string) bool {
	return name == model.DefaultImage || state.IsLocalImage(r.View(), name)
}

// HasVolume reports whether the cluster has a volume of a name.
func (r *Registry) HasVolume(name string) bool { return volumes.Exists(r.View(), name) }

// SetProjectVariables sets and removes variables of a project. INVALID: the input has a File, which only the API reads.
func (r *Registry) SetProjectVariables(
	ctx context.Context, in model.SetProjectVariablesInput,
) (*model.SetProjectVariablesPayload, error) {
	if in.File != "" {
		return nil, model.InvalidField("file", "the server reads no env file; give variables")
	}
	return r.Catalog.SetVariables(ctx, in)
}

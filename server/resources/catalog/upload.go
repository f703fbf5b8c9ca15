package catalog

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// RetainUpload retains the upload that a deployUrl names, if any.
func (r *Area) RetainUpload(deployURL string) error {
	if checksum := model.UploadChecksum(deployURL); checksum != "" && r.Uploads != nil {
		return r.Uploads.Retain(checksum)
	}
	return nil
}

// UsesUpload reports whether a service or an app in the caller's scope needs an upload or a mounted file. For the key
// of a node, only the services on that node count.
func (r *Area) UsesUpload(ctx context.Context, checksum string) bool {
	v, node := r.ViewFor(ctx), model.PrincipalOf(ctx).NodeUID
	for s := range v.ServicesUsing(checksum) {
		lasting := model.UploadChecksum(s.DeployURL) == checksum ||
			needsFile(checksum)(state.User{Kind: state.ServiceUser, Service: s})
		if node == "" && lasting || node != "" && node == state.NodeOf(v.AnyInstance(s.InstanceID)) {
			return true
		}
	}
	return node == "" && (state.HasUser(v, state.Upload, checksum, pins) ||
		state.HasUser(v, state.MountedFile, checksum, needsFile(checksum)) ||
		state.HasUser(v, state.MountedFile, checksum, mayFill(v)) ||
		volumes.IsUnsavedFillPart(v, checksum))
}

// AuditUpload records in the audit log that the caller has stored an upload.
func (r *Area) AuditUpload(ctx context.Context, u model.Upload) error {
	return r.AuditAction(ctx, "", u.URL)
}

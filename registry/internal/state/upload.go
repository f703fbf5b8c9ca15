package state

import (
	"iter"

	"github.com/muster-cloud/muster/model"
)

// byUpload finds services by the checksum of their upload, and by the ids of their mounted files.
const byUpload = "upload"

// ServicesUsing walks the services that need the upload with this checksum, or the mounted file with this id.
func (v View) ServicesUsing(checksum string) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byUpload, checksum), v.SeesService)
}

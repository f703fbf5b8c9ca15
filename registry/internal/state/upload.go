package state

import (
	"iter"

	"github.com/muster-cloud/muster/model"
)

const byUpload = "upload"

// uploadOf returns the checksum of the upload that a service needs, or "".
func uploadOf(s *model.Service) string {
	if s.Gone() {
		return ""
	}
	return model.UploadChecksum(s.DeployURL)
}

// ServicesUsing walks the services that need the upload with this checksum.
func (v View) ServicesUsing(checksum string) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byUpload, checksum), v.SeesService)
}

package state

import (
	"iter"

	"github.com/muster-cloud/muster"
)

const byUpload = "upload"

// uploadOf returns the checksum of the upload that a service needs, or "".
func uploadOf(s *muster.Service) string {
	if s.Gone() {
		return ""
	}
	return muster.UploadChecksum(s.DeployURL)
}

// ServicesUsing walks the services that need the upload with this checksum.
func (v View) ServicesUsing(checksum string) iter.Seq[*muster.Service] {
	return Where(tableService.all(v, byUpload, checksum), v.SeesService)
}

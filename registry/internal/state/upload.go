package state

import (
	"iter"

	"github.com/muster-cloud/muster/model"
)

const byUpload = "upload"

// uploadIndex finds services by the checksum of their upload, and by the ids of their mounted files.
type uploadIndex struct{}

func (uploadIndex) FromObject(row any) (bool, [][]byte, error) {
	var keys [][]byte
	for _, name := range row.(*model.Service).StoredFiles() {
		keys = append(keys, text(name))
	}
	return len(keys) > 0, keys, nil
}

func (uploadIndex) FromArgs(args ...any) ([]byte, error) {
	return indexer[model.Service, string]{encode: text[string]}.FromArgs(args...)
}

// ServicesUsing walks the services that need the upload with this checksum, or the mounted file with this id.
func (v View) ServicesUsing(checksum string) iter.Seq[*model.Service] {
	return Where(tableService.all(v, byUpload, checksum), v.SeesService)
}

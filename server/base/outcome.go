package base

import (
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Outcome is the result of a request that creates an object, or returns the existing one.
type Outcome[T any] struct {
	Object  *T
	Created bool
	// Differences lists the settings in which an object that ifMissing has found differs from the request.
	Differences []model.FieldChange
	Revision    int64
}

// foundMark follows the id in a stored request that has created nothing.
const foundMark = "\nfound"

// RecordOutcome stores a request, which may be nil, with its object and with whether it has created that object.
func RecordOutcome(w *Writes, request *Request, id string, created bool) {
	if !created {
		id += foundMark
	}
	request.Record(w, id)
}

// ParseOutcome returns what RecordOutcome has stored, from the result of Request.EarlierResult.
func ParseOutcome(earlier string) (id string, created bool) {
	id, found := strings.CutSuffix(earlier, foundMark)
	return id, !found
}

package phrase

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// WasUndone reports whether a rollback has gone back behind a version of a project. Advice never leads to such a version.
func WasUndone(versions []model.ProjectVersion, number int) bool {
	return slices.ContainsFunc(versions, func(later model.ProjectVersion) bool {
		return later.Number > number && later.RollbackOf > 0 && later.RollbackOf < number
	})
}

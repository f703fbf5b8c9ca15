package healthtest

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	corefixture "github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// NewBoard returns a board that also knows apps and projects.
func NewBoard(t *testing.T, server *fixture.Server, filter model.HealthFilter) *Board {
	board := corefixture.NewBoard(t, server.Server, filter)
	board.QueryOther = func(e *model.Event) (model.Severity, string) {
		if e.Kind == model.KindApp {
			return server.Insight.AppVerdict(fixture.Ctx, e.App).Severity, e.ObjectID
		}
		verdict, _ := server.Insight.ProjectVerdict(fixture.Ctx, state.Projects.Changed(e.Change))
		return verdict.Severity, *e.SubjectName()
	}
	return board
}

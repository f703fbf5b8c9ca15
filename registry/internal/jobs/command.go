package jobs

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// commandIn returns the command of a job for a release of its app. A command that was deployed together with a release
// may exist only in that release.
func commandIn(v View, j *state.Job, release func(View, *model.App) int) []string {
	if a := v.App(j.AppID); a != nil && j.NextCommandRelease > 0 {
		if catalog.IsOrRepeats(v, a, release(v, a), j.NextCommandRelease) {
			return j.NextCommand
		}
	}
	return j.Command
}

func targetRelease(_ View, a *model.App) int { return a.TargetRelease }

// deferCommand lets the new command of a job wait while its app rolls out a release, so that the previous release keeps
// its command after a failure. j is a copy with the new settings.
func deferCommand(v View, before, j *state.Job) {
	a := v.App(j.AppID)
	if a == nil || before.AppID != a.ID {
		return
	}
	awaited := a.TargetRelease
	if failed := v.UnresolvedFailure(a); failed != nil { // as after muster compose scale, which keeps the old image
		awaited = failed.Number
	}
	if proven := provenRelease(v, a); proven == 0 || proven == awaited {
		return
	}
	if command := commandIn(v, before, provenRelease); !slices.Equal(command, j.Command) {
		j.NextCommand, j.NextCommandRelease = j.Command, awaited
		j.Command = command
	}
}

// isCommandDue reports whether the release for which the next command of a job waits has completed its rollout. The job
// may be nil.
func isCommandDue(v View, j *state.Job) bool {
	return j != nil && !slices.Equal(commandIn(v, j, provenRelease), j.Command)
}

// applyNextCommand replaces the command of a job if that is due.
func applyNextCommand(v View, w *Writes, j *state.Job) error {
	if !isCommandDue(v, j) {
		return nil
	}
	j = new(*j)
	j.Command = j.NextCommand
	j.NextCommand, j.NextCommandRelease = nil, 0
	return state.Jobs.Put(w, j.Key(), j, state.Jobs.Row(v, j.Key()).Sealed, "the release for its new command runs")
}

// hasOutdatedCommand reports whether the next command of a job waits for a release that is no longer the target.
func hasOutdatedCommand(v View, j *state.Job) bool {
	return j.NextCommandRelease > 0 && !slices.Equal(commandIn(v, j, targetRelease), j.NextCommand)
}

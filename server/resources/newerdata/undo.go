package newerdata

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// UndoRemedyOfApp returns the way back from an update that may have migrated the data of an app in the project p.
func UndoRemedyOfApp(p *model.Project, a *model.App) model.Remedy {
	if a.Member != nil {
		return UndoRemedy(p)
	}
	return model.Remedy{
		Title:   "Roll back",
		Text:    "correct it and deploy again, or run the previous code on the present data: %s",
		Command: "muster app rollback " + model.AppPath(a.Project, a.Name),
	}
}

// UndoRemedy returns the way back from an update that may have migrated the data of a project.
func UndoRemedy(p *model.Project) model.Remedy {
	remedy := model.Remedy{
		Title:   "Undo the update",
		Text:    "there is no undo point, so a rollback runs the previous code on the present data: %s",
		Command: "muster project rollback " + p.Name,
	}
	if p.Applied != nil && p.Applied.UndoVersion > 0 {
		remedy.Text = "correct it and deploy again, or undo the update with its data: %s"
		remedy.Command += " --with-data"
	}
	return remedy
}

// DeployAgain returns the remedy for a project whose update has failed.
func DeployAgain() model.Remedy {
	return model.Remedy{Title: "Deploy again", Text: "correct the cause, and run %s again", Command: "muster up"}
}

// AwaitsUndo reports whether an app is part of an undo that has not ended.
func AwaitsUndo(v state.View, a *model.App) bool {
	p := state.Projects.Get(v, strings.ToLower(a.Project))
	if a.Member == nil || p == nil || p.Applied == nil {
		return false
	}
	return p.Applied.Undo != nil && p.Applied.Undo.EndedAt == nil
}

// VersionOf returns a version of a project, or the zero value if that is not retained.
func VersionOf(v state.View, p *model.Project, number int) model.ProjectVersion {
	for _, version := range VersionsOf(v, p) {
		if version.Number == number {
			return version
		}
	}
	return model.ProjectVersion{}
}

// VersionsOf returns the retained versions of a project.
func VersionsOf(v state.View, p *model.Project) (versions []model.ProjectVersion) {
	for _, version := range appstate.ProjectVersions.Under(v, p.Name+"/") {
		versions = append(versions, *version)
	}
	return versions
}

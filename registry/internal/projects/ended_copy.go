package projects

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// EndedCopyWarning returns the warning for the first app or job of a project that has the name of a copy which has
// ended. Otherwise it returns nil. v has no scope.
func EndedCopyWarning(v View, project string) *model.Warning {
	name := strings.ToLower(project)
	if p := SettingsOf(v, name); p.Applied != nil || p.Isolated {
		return nil
	}
	original := state.FormerOriginalOf(v, name)
	if original == "" {
		return nil
	}
	return &model.Warning{
		Code: model.WarnCopyEnded,
		Message: "the copy " + name + " of " + original + " was removed, " +
			"and a new project with its name is not isolated: it forwards its ports, runs its jobs, and can send mail",
		Avoid:       "first run muster project copy " + original + " " + name,
		Acknowledge: "do nothing",
	}
}

// CheckNoEndedCopy refuses the first app or job of a project with EndedCopyWarning.
func CheckNoEndedCopy(v View, project string) error {
	if len(AppsOf(v, project)) > 0 {
		return nil
	}
	for _, j := range state.Jobs.From(v, strings.ToLower(project)+"/") {
		if strings.EqualFold(j.Project, project) {
			return nil
		}
		break
	}
	if w := EndedCopyWarning(v, project); w != nil {
		return model.Errorf(model.Conflict, "%s: %s, or begin the project with muster deploy --acknowledge %s",
			w.Message, w.Avoid, w.Code)
	}
	return nil
}

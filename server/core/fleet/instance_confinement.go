package fleet

import (
	"cmp"
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// checkConfinementChange refuses to add or remove the user namespace of an instance that may run. Until its next start,
// the API would otherwise describe a confinement that the instance doesn't have.
func checkConfinementChange(v View, present, next *model.Instance) error {
	if next.UserNamespace == present.UserNamespace && next.Confined == present.Confined {
		return nil
	}
	if !isAtRest(present) {
		return model.Errorf(model.Conflict, "the user namespace of instance %s can change only while it is stopped: "+
			"run muster instance stop %[1]s --wait first", present.Name)
	}
	if !next.UserNamespace {
		return checkNesting(v, next)
	}
	if err := (model.Runtime{UserNamespace: new(true)}).CheckUserNamespace(next.Volumes); err != nil {
		return err
	}
	return base.RequireFeatures(v, next, model.FeatureUserNamespace)
}

// isAtRest reports whether an instance has ended, and will not start by itself.
func isAtRest(i *model.Instance) bool { return i.HasEnded() && i.RestartAt == nil && !i.Resumes() }

// UnconfinedNotices returns a notice for each instance without an owner in which root has SYS_ADMIN over the node,
// unless a person has chosen that.
func UnconfinedNotices(v View) (notices []state.Symptom) {
	for instance := range state.UnconfinedInstances(v) {
		isWanted := instance.Desired != model.WantTerminated && instance.Status != model.Unknown
		if !isWanted || state.IsManaged(v, instance) {
			continue
		}
		name := cmp.Or(instance.Name, string(instance.ID))
		notice := base.UnconfinedNotice(model.KindInstance, name, confinementRemedies(v, instance)...)
		notice.App = model.OwnerID(instance.ID)
		notices = append(notices, notice)
	}
	return notices
}

func confinementRemedies(v View, instance *model.Instance) []model.Remedy {
	if base.EndsWithService(v, instance.ID) {
		return []model.Remedy{{
			Title: "Deploy it again",
			Text:  "remove its service and deploy that again, because a new instance is confined",
		}}
	}
	confine := model.Remedy{
		Title: "Confine it",
		Text:  "give it a user namespace, which needs a restart: %s",
		Command: fmt.Sprintf("muster instance stop %s --wait && muster instance update %[1]s --user-namespace && "+
			"muster instance start %[1]s", instance.ID),
	}
	if (model.Runtime{UserNamespace: new(true)}).CheckUserNamespace(instance.Volumes) != nil {
		confine = model.Remedy{
			Title: "Launch it again",
			Text:  "its bind mounts rule out a user namespace, so launch it again: a new instance has no SYS_ADMIN",
		}
	}
	return []model.Remedy{confine, {
		Title:   "Keep the capability",
		Text:    "or confirm that it needs the capability: %s",
		Command: fmt.Sprintf("muster instance update %s --user-namespace=false", instance.ID),
	}}
}

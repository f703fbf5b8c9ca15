package compose

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// DataRisks describes the effects of a plan on data that need the consent of the user.
func DataRisks(plan *model.ProjectPlan) (all []model.Warning) {
	for _, a := range plan.Apps {
		for _, w := range cmp.Or(a.Plan, &model.AppPlan{}).Warnings {
			if RisksData(a, w) && !slices.Contains(all, w) {
				all = append(all, w)
			}
		}
	}
	for _, v := range plan.Volumes {
		all = append(all, model.Warning{
			Code:    model.WarnVolumeLeftBehind,
			Message: "the volume " + v.Name + " of a removed service is left behind with its data",
		})
	}
	return all
}

// RisksData reports whether a warning says that the change of an app endangers data or leaves it behind.
func RisksData(a model.PlannedApp, w model.Warning) bool {
	if w.Code == model.WarnVolumeShared { // later plans repeat this warning
		return a.Plan.Creates || slices.ContainsFunc(a.Plan.Changes,
			func(c model.FieldChange) bool { return c.Field == "volumes" || c.Field == "replicas" })
	}
	return w.Code == model.WarnVolumeLeftBehind || w.Code == model.WarnVolumeHidden
}

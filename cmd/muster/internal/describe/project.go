package describe

import (
	"context"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Outage returns the reason and the remedy with which `muster why` begins if a project fails while an external
// service that it uses is down or does not answer. Otherwise it returns "". It ignores errors, because the failure of
// the project matters more.
func Outage(ctx context.Context, api *client.Client, name string) string {
	why, err := api.Why(ctx, name, 1)
	if err != nil || why.Kind != model.KindProject || len(why.Because) == 0 || len(why.Remedies) == 0 {
		return ""
	}
	if why.Remedies[0].Title != phrase.OutageRemedyTitle {
		return ""
	}
	return why.Because[0] + "; " + why.Remedies[0].Text
}

// WithoutUndoneVersion returns the state from which advice is made. It lacks a former version that was rolled back.
func WithoutUndoneVersion(
	ctx context.Context, api *client.Client, name string, state *model.AppliedProject,
) *model.AppliedProject {
	if state == nil || state.FormerVersion == 0 || !ProjectHasFailed(state) {
		return state
	}
	versions, _ := api.ProjectVersions(ctx, name) // the failure itself matters more
	if phrase.WasUndone(versions, state.FormerVersion) {
		state = new(*state)
		state.FormerVersion = 0
	}
	return state
}

// ProjectHasFailed reports whether the rollout of a project has failed, or its version is BROKEN.
func ProjectHasFailed(state *model.AppliedProject) bool {
	return state.Status == model.ProjectFailed || state.Verdict.Is(model.VersionBroken)
}

package versions

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/updates/plans"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// ForOneOff returns the settings of a one-off instance, with the default size of applied projects.
func ForOneOff(in model.DeployAppInput) model.DeployAppInput {
	plans.SetDefaultSize(&in)
	in.Replace = true
	in.Checks = []model.Check{}
	return in
}

// LaunchOneOffAfterBackup launches a one-off instance, unless its project first needs an undo point: people run the
// migration of a new image that way. It then starts the backup, and returns its jobs.
func (r *Area) LaunchOneOffAfterBackup(
	ctx context.Context, id model.AppID, settings model.DeployAppInput,
) (*model.OneOffLaunch, error) {
	out := &model.OneOffLaunch{}
	isReady := func(v View, w *Writes, a *model.App, release *model.Release) (bool, error) {
		*out = model.OneOffLaunch{}
		waits, err := r.plans.BackUpForOneOff(v, w, a.Project, release, out)
		for _, w := range catalog.WarnOfUndoneSecrets(v, a, release) {
			w.Risk = "" // a one-off leaves the app as it is
			out.Warnings = append(out.Warnings, w)
		}
		return !waits, err
	}
	s, revision, err := r.uses.Apps.LaunchOneOffWith(ctx, id, ForOneOff(settings), isReady)
	if err != nil {
		return nil, err
	}
	out.Service, out.Revision = s, revision
	return out, nil
}

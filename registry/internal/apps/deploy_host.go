package apps

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/projects"
)

// deploySingleApp is deployApp outside of a project's version. It lets moves and liftings of hosts wait for the release.
// The warnings of its result are complete when the writes have been applied.
func (r *Area) deploySingleApp(v View, w *Writes, in *model.DeployAppInput, actor string) (*Deployment, error) {
	update, err := hosts.BeginUpdate(v, w, cmp.Or(in.Project, model.DefaultProject), []*model.DeployAppInput{in}, nil)
	if err != nil {
		return nil, err
	}
	d, err := r.deployApp(v, w, in, origin{actor: actor})
	if err != nil {
		return nil, err
	}
	w.Require(update.ForceMoves)
	w.Require(func(v View, w *Writes) error {
		var updated []*model.App
		switch {
		case leavesReleaseAlone(in): // the way to change a host at once
		case d.App.Member != nil:
			updated = projects.MembersOf(v, d.App.Project)
		default:
			updated = append(updated, d.App)
		}
		d.Warnings = append(d.Warnings, update.Finish(v, w, updated)...)
		return nil
	})
	return d, nil
}

// leavesReleaseAlone reports whether an input has no setting of a release. It does not ask whether the settings differ,
// because a pipeline may repeat its request while the release is being rolled out.
func leavesReleaseAlone(in *model.DeployAppInput) bool {
	changesEnv := len(in.Env)+len(in.RemoveEnv) > 0
	return !in.Replace && len(in.Reset) == 0 && !changesEnv && core.SameJSON(in.AppSettings, model.AppSettings{})
}

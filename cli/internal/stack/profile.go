package stack

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// readOtherProfiles describes the deployed services of inactive profiles as skipped apps. Otherwise the server would
// take one that shares a volume for a foreign writer.
func (u *up) readOtherProfiles(ctx context.Context) error {
	inactive := u.project.Input().Keep
	if len(inactive) == 0 || u.base.Version == 0 {
		return nil
	}
	volumes, err := kit.Collect(u.api.AllVolumes(ctx, nil))
	for _, name := range inactive {
		other := model.ProjectAppInput{App: model.DeployAppInput{Name: name}, Skip: true}
		for _, v := range volumes {
			if slices.Contains(v.Apps, model.AppPath(u.result.Project, name)) {
				other.App.Volumes = append(other.App.Volumes, model.VolumeMount{Name: v.Name, Path: "/" + v.Name})
			}
		}
		if len(other.App.Volumes) > 0 {
			u.otherProfiles = append(u.otherProfiles, other)
		}
	}
	return err
}

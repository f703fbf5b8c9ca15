package apps

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// LaunchOneOffWith is LaunchOneOff in a release that is made from in, and not stored. If isReady is not nil and
// reports false, only its writes are committed, and the service is nil.
func (r *Area) LaunchOneOffWith(
	ctx context.Context, id model.AppID, in model.DeployAppInput,
	isReady func(View, *Writes, *model.App, *model.Release) (bool, error),
) (*model.Service, int64, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, 0, err
	}
	found, err := ChangeableApp(r.View(), id)
	if err != nil {
		return nil, 0, err
	}
	in.Name, in.Project = found.Name, found.Project
	if err := catalog.NewPinning(r.View(), found.Project).PinApp(&in); err != nil {
		return nil, 0, err
	}
	if err := r.PrepareMember(ctx, &in); err != nil {
		return nil, 0, err
	}
	if err := r.ProvideMember(ctx, &in); err != nil {
		return nil, 0, err
	}
	return base.MutateObject(ctx, r.Core, func(v View, w *Writes) (*model.Service, error) {
		a, err := ChangeableApp(v, found.ID)
		if err != nil {
			return nil, err
		}
		release, err := r.transientRelease(v, w, a, &in)
		if err != nil {
			return nil, err
		}
		if isReady != nil {
			if ready, err := isReady(v, w, a, release); err != nil || !ready {
				return nil, err
			}
		}
		return r.placeOneOff(v, w, a, release)
	})
}

// transientRelease returns the release that a deployment of in would make, without its anonymous volumes.
func (r *Area) transientRelease(v View, w *Writes, a *model.App, in *model.DeployAppInput) (*model.Release, error) {
	in, err := sealSecrets(v, w, a, in)
	if err != nil {
		return nil, err
	}
	release, err := r.merge(v, a.Clone(), &model.Release{}, in, nil)
	if err != nil {
		return nil, err
	}
	release.AppID = a.ID
	omitAnonymousVolumes(v, a, release)
	for k := range release.Spec.Volumes { // as between the apps of an applied project
		m := &release.Spec.Volumes[k]
		if !m.Shared && m.Name != "" && a.Member != nil {
			m.Shared = volumes.IsInProject(volumes.OwnerOf(v, m.Name), a.Project)
		}
	}
	if review := volumes.ReviewChange(v, a, a, release); review.Refusal != nil {
		return nil, review.Refusal
	}
	return release, nil
}

package catalog

import (
	"context"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// IdentifyMountedFiles returns mounts with ids in place of checksums. Everybody can read ids, so it accepts one in the
// input only if a release of the app has it. app is nil for a service or a new app.
func (r *Area) IdentifyMountedFiles(
	ctx context.Context, app *model.App, mounts []model.FileMount,
) (_ []model.FileMount, err error) {
	if r.MountedFiles == nil {
		return mounts, nil
	}
	mounts = slices.Clone(mounts)
	for i := range mounts {
		m := &mounts[i]
		hasID := func(release *model.Release) bool { return mountsFile(release, m.ID) }
		if m.SHA256 != "" {
			if m.ID, err = r.MountedFiles.ID(ctx, m.SHA256); err != nil {
				return nil, err
			}
			m.SHA256 = ""
		} else if app == nil || !slices.ContainsFunc(r.View().Releases(app.ID), hasID) {
			return nil, model.InvalidField(model.FileMountField(i)+".id",
				"it is not from a release of the same app; upload the file, and give its sha256")
		}
	}
	return mounts, nil
}

// RetainMountedFiles protects files from garbage collection while their user is created. NOT_FOUND: one is not stored.
func (r *Area) RetainMountedFiles(mounts []model.FileMount) error {
	if r.MountedFiles == nil {
		return nil
	}
	for _, m := range mounts {
		if err := r.MountedFiles.Retain(m.ID); model.CodeOf(err) == model.NotFound {
			return model.Errorf(model.NotFound, "the server does not have the file for %s: upload it again", m.Path)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func mountsFile(release *model.Release, id string) bool {
	return slices.ContainsFunc(release.Spec.Runtime.StoredMounts(), func(m model.FileMount) bool { return m.ID == id })
}

// allReleases yields every release to which an app or a project can be rolled back.
func allReleases(v View) iter.Seq[*model.Release] { return v.AllReleases() }

// describeMountedFiles describes the mounted files of all services and of some releases, by id.
func describeMountedFiles(v View, releases iter.Seq[*model.Release]) map[string]string {
	texts := map[string]string{}
	add := func(settings model.Runtime, user string) {
		for _, m := range settings.StoredMounts() {
			texts[m.ID] = "the mounted file " + m.Path + " of " + user
		}
	}
	for s := range v.Services() {
		if !s.Gone() {
			add(s.Runtime, s.Name)
		}
	}
	for release := range releases {
		add(release.Spec.Runtime, releaseName(release))
	}
	return texts
}

package versions

import (
	"cmp"
	"context"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/platform/updates/history"
	"github.com/muster-cloud/muster/server/platform/updates/plans"
)

// File is the text from which a version is made, with the values of its variables.
type File = plans.File

// FileOf returns the file of a version, or nil. The number 0 means the latest version.
func (r *Area) FileOf(ctx context.Context, project string, number int) (*history.File, error) {
	if err := base.RequireProject(ctx, cmp.Or(project, state.ScopeOf(ctx).Project())); err != nil {
		return nil, err
	}
	v := r.core.View()
	number = cmp.Or(number, projects.AppliedOf(v, project).Version)
	version := base.ProjectVersions.Get(v, base.VersionKey(project, number))
	if version == nil {
		return nil, nil
	}
	parts, err := history.Decode(v, version)
	return parts.File, err
}

// encryptEarlierFiles removes the plain copies of secrets from the files that earlier servers have stored.
func (r *Area) encryptEarlierFiles(ctx context.Context) {
	for key := range base.ProjectVersions.From(r.core.View(), "") {
		r.core.CommitStep(ctx, "encrypt the file of "+key, func(v View, w *Writes) error {
			return history.EncryptFile(v, w, key)
		})
	}
}

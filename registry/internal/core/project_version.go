package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// ProjectVersions has the versions of applied projects, by VersionKey.
const ProjectVersions = state.Kind[model.ProjectVersion](model.KindProjectVersion)

// VersionKey returns the key of a project's version. Keys sort by number.
func VersionKey(project string, number int) string {
	return fmt.Sprintf("%s/%09d", strings.ToLower(project), number)
}

// VersionsOf returns the retained versions of a project, newest first.
func VersionsOf(v View, project string) []*model.ProjectVersion {
	all := []*model.ProjectVersion{}
	for _, version := range ProjectVersions.From(v, VersionKey(project, 0)) {
		if !strings.EqualFold(version.Project, project) {
			break
		}
		all = append(all, version)
	}
	slices.Reverse(all)
	return all
}

// IsInVersion reports whether a version of a project retains a release.
func IsInVersion(v View, project string, release *model.Release) bool {
	runs := func(a model.VersionApp) bool { return a.AppID == release.AppID && a.Release == release.Number }
	return slices.ContainsFunc(VersionsOf(v, project),
		func(version *model.ProjectVersion) bool { return slices.ContainsFunc(version.Apps, runs) })
}

// formerReleases returns the releases that a rollback of each project would restore.
func formerReleases(v View) (all []*model.Release) {
	for name, p := range Projects.From(v, "") {
		if p.Applied == nil {
			continue
		}
		former := ProjectVersions.Get(v, VersionKey(name, p.Applied.FormerVersion))
		for _, a := range cmp.Or(former, &model.ProjectVersion{}).Apps {
			if release := v.Release(a.AppID, a.Release); release != nil {
				all = append(all, release)
			}
		}
	}
	return all
}

package appstate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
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

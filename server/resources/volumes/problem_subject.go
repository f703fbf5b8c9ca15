package volumes

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// ProjectOfUsers returns the project whose app or job uses a volume or has left it behind, or "".
func ProjectOfUsers(v View, name string) string {
	if apps := AppsOf(v, name); len(apps) > 0 {
		return strings.ToLower(apps[0].Project)
	}
	if users := JobsOf(v, name); len(users) > 0 {
		return strings.ToLower(users[0].Project)
	}
	if IsRoot(v, name) {
		return ""
	}
	return explain.ProjectOfPath(OwnerOf(v, name))
}

// UsersOfLost returns the projects and persistent instances whose volumes await the recovery of a node.
func UsersOfLost(v View, node *model.Node) []string {
	lost := LostWith(v, node)
	isCopy := func(project string) bool { return appstate.CopyNamed(v, project) != nil }
	names := slices.DeleteFunc(ProjectsWith(v, lost), isCopy)
	for _, instance := range state.PersistentUsers(v, lost...) {
		names = append(names, instance.Name)
	}
	return names
}

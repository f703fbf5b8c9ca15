package appstate

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// HadRisk reports whether a Compose service, such as shop/web, was running with a risk at its last removal. key
// identifies the risk, and comes from volumes.SharingKeys or hosts.BypassKeys.
//
// Many pipelines run muster down before muster up. If the service returns as it was, nothing gets worse, and a refusal
// would leave the site down.
func HadRisk(v View, appPath, key string) bool {
	project, name, hasProject := strings.Cut(appPath, "/")
	if !hasProject {
		project, name = model.DefaultProject, appPath
	}
	p := state.Projects.Get(v, strings.ToLower(project))
	return p != nil && p.Applied != nil && slices.Contains(p.Applied.Risks[name], key)
}

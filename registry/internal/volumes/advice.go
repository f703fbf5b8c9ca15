package volumes

import (
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// The advice for a service of a Compose file that mounts a volume with others.
const (
	separateInFile = "give each writer a separate volume in the Compose file, with one replica, or mount it with :ro"
	sharedInFile   = "declare the volume with its full name and external: true"
)

// WithComposeAdvice returns warnings whose advice names the keys of a Compose file, instead of flags of muster deploy.
func WithComposeAdvice(warnings []model.Warning) []model.Warning {
	all := []model.Warning{}
	for _, w := range warnings {
		w.Acknowledge = "do nothing"
		switch w.Code {
		case model.WarnVolumeShared:
			w.Avoid = separateInFile
			w.Acknowledge = sharedInFile
		case model.WarnVolumeLeftBehind:
			w.Avoid = "mount the former source in the Compose file; a renamed volume keeps its data if its name: " +
				"is the former full name"
		case model.WarnVolumeHidden:
			w.Avoid = "give the new mount another target in the Compose file"
		case model.WarnVolumeNotMigrated:
			w.Message = strings.Replace(w.Message, "--before-deploy", "before_deploy", 1)
			w.Avoid = "mount a named volume there in the Compose file, or let each replica migrate when it starts"
		case model.WarnVolumeAtTmp:
			w.Avoid = "add tmpfs: /tmp to the service"
		case model.WarnPortPublic:
			w.Avoid = strings.ReplaceAll(w.Avoid, ":any:", "::")
		case model.WarnPortTarget:
			w.Avoid = "write the port as PUBLISHED:TARGET in the Compose file"
		}
		all = append(all, w)
	}
	return all
}

// RecoverCommand returns the command that recovers an app from the loss of its node.
func RecoverCommand(a *model.App) string {
	if a.Member != nil || a.ID == "" { // without an id, it stands in for a job
		return "muster project recover " + strings.ToLower(a.Project)
	}
	return "muster app recover " + core.AppPath(a)
}

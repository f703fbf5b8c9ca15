package backups

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
)

// commandFailed precedes the output of beforeBackup and afterBackup, in the reports of agents of all versions.
const commandFailed = "Backup has failed: "

// hideCommandOutput hides the values of all apps whose commands a job may have run. muster's own words stay, even if a
// variable equals one.
func hideCommandOutput(v View, j *model.VolumeJob, failure string) string {
	own, output, found := strings.Cut(failure, commandFailed)
	if !found {
		return failure
	}
	isOfJob := func(m model.VolumeMount) bool {
		return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.Name == m.Name })
	}
	var involved []*model.Instance
	for i := range v.Instances() { // a replica may have ended meanwhile
		if slices.ContainsFunc(i.Volumes, isOfJob) {
			involved = append(involved, i)
		}
	}
	return own + commandFailed + core.HideOutput(v, output, involved...)
}

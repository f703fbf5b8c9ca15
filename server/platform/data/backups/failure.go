package backups

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// commandFailed precedes the output of beforeBackup and afterBackup, in the reports of agents up to 0.5.0.
const commandFailed = "Backup has failed: "

// hideCommandOutput hides the values of all apps whose commands a job may have run. muster's own words stay, even if a
// variable equals one. It returns the failure of a task, and the part of it that a command has printed.
func hideCommandOutput(v View, j *model.VolumeJob, result *model.VolumeTaskResult) (failure, output string) {
	if own, quoted := redact.SplitAtQuote(result.Failure, result.FailureOutput); quoted != "" {
		output = hideValuesOfJob(v, j, quoted)
		return own + output, output
	}
	if own, rest, found := strings.Cut(result.Failure, commandFailed); found {
		return own + commandFailed + hideValuesOfJob(v, j, rest), ""
	}
	return result.Failure, ""
}

func hideValuesOfJob(v View, j *model.VolumeJob, output string) string {
	names := volumeNamesOf(j)
	isOfJob := func(m model.VolumeMount) bool { return slices.Contains(names, m.Name) }
	var involved []*model.Instance
	for i := range v.Instances() { // a replica may have ended meanwhile
		if slices.ContainsFunc(i.Volumes, isOfJob) {
			involved = append(involved, i)
		}
	}
	return base.HideOutput(v, output, involved...)
}

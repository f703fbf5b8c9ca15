package backups

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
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
	isOfJob := func(m model.VolumeMount) bool {
		return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.Name == m.Name })
	}
	var involved []*model.Instance
	for i := range v.Instances() { // a replica may have ended meanwhile
		if slices.ContainsFunc(i.Volumes, isOfJob) {
			involved = append(involved, i)
		}
	}
	return core.HideOutput(v, output, involved...)
}

// describeTestFailure hides the secrets in the failure of a test's replica, and adds what it has printed, if anything.
func describeTestFailure(v View, s *model.Service, failure, printed string) model.Reason {
	const most = 400
	printed = strings.ReplaceAll(strings.TrimSpace(model.Storable(printed, most)), "\n", " | ")
	if printed != "" {
		failure += "; it printed: " + printed
	}
	i := v.AnyInstance(s.InstanceID)
	own, output := redact.SplitAtQuote(failure, s.Reason().Output, printed)
	output = model.Printable(core.HideOutput(v, output, i), model.MaxReasonBytes)
	return model.Reason{Text: core.HideOutput(v, own, i) + output, Output: output}
}

// cloneWithOutput returns a clone of a job whose next reason quotes the output of a program.
func cloneWithOutput(j *model.VolumeJob, output string) *model.VolumeJob {
	j = j.Clone()
	j.ReasonOutput = output
	return j
}

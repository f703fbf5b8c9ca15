package nodesync

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// withJobRun adapts the assignment of an instance if it has an attempt of a job. That writes to the job's log, and
// does not start again after a boot.
func withJobRun(v View, i *model.Instance, a *model.Assignment) *model.Assignment {
	run := v.RunIn(i)
	if run == nil {
		return a
	}
	a.StartsOffline = false
	for _, s := range a.Services {
		if s.ID == run.ServiceID {
			s.AppLog = state.Jobs.Get(v, state.JobKey(run.Job)).LogKey
			s.Release = run.Number
			s.Ended = s.Ended || v.WasRebooted(run, i)
		}
	}
	return a
}

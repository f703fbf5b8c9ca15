package appstate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Jobs has the jobs by JobKey, with their variables as the sealed part. Runs has their runs by RunKey.
const (
	Jobs = state.Kind[Job](model.KindJob)
	Runs = state.Kind[Run](model.KindJobRun)
)

// Job is a stored job.
type Job struct {
	model.Job
	AppID  model.AppID `json:"appId,omitempty"`
	LogKey string      `json:"logKey"` // the name of its log on nodes
	// ScheduledAt is the time up to which the schedule has its runs.
	ScheduledAt time.Time `json:"scheduledAt"`
	// NextCommand waited for the release NextCommandRelease of the job's app in muster 0.11.0. The server converts both
	// when it starts.
	NextCommand        []string `json:"nextCommand,omitempty"`
	NextCommandRelease int      `json:"nextCommandRelease,omitempty"`
	// DefaultsVersion is App.DefaultsVersion for a job without an app; 0: the job is older than model.ConfinedDefaults.
	DefaultsVersion int `json:"defaultsVersion,omitempty"`
	// BindHome is App.BindHome for a job without an app.
	BindHome *model.BindHome `json:"bindHome,omitempty"`
}

// Run is a stored run.
type Run struct {
	model.JobRun
	BootID string `json:"bootId,omitempty"` // of its node, at the launch of the last attempt
	// ReasonOutput is the part of StatusReason that a program has printed.
	ReasonOutput string `json:"reasonOutput,omitempty"`
}

// JobKey returns the key of the job [PROJECT/]NAME.
func JobKey(path string) string {
	if !strings.Contains(path, "/") {
		path = model.DefaultProject + "/" + path
	}
	return strings.ToLower(path)
}

// RunKey returns the key of a run of the job [PROJECT/]NAME.
func RunKey(path string, number int) string { return fmt.Sprintf("%s/%010d", JobKey(path), number) }

// Key returns the job's key in Jobs.
func (j *Job) Key() string { return JobKey(j.Path()) }

// Key returns the run's key in Runs.
func (r *Run) Key() string { return RunKey(r.Job, r.Number) }

// IsAhead reports whether the clock was set back so far that the schedule pauses for over an hour.
func (j *Job) IsAhead(now time.Time) bool {
	return j.NextAt != nil && j.ScheduledAt.Sub(now) > time.Hour
}

// RunsOf returns the retained runs of a job, oldest first.
func RunsOf(v View, j *Job) []*Run { return Runs.ListUnder(v, j.Key()+"/") }

const runInfix = "-job-"

// RunName returns the name of the services and instances of a run.
func (j *Job) RunName(number int) string { return j.Name + runInfix + strconv.Itoa(number) }

// RunIn returns the run whose last attempt an instance has, or nil. It ignores the scope.
func RunIn(v View, i *model.Instance) *Run {
	job, digits, isRun := strings.CutLast(i.Name, runInfix)
	if !isRun {
		return nil
	}
	whole := v.Unrestricted()
	number, _ := strconv.Atoi(digits)
	project := i.AppPath[:strings.Index(i.AppPath, "/")+1]
	run := Runs.Get(whole, RunKey(project+job, number))
	if run == nil || cmp.Or(whole.Service(run.ServiceID), &model.Service{}).InstanceID != i.ID {
		return nil
	}
	return run
}

// WasRebooted reports whether the node of a run's instance has booted since the launch.
func WasRebooted(v View, run *Run, i *model.Instance) bool {
	n := v.NodeByUID(i.NodeUID)
	return n != nil && n.BootID != run.BootID
}

// problemLasts is the time for which a run stays a problem although a scheduled one has succeeded since. Otherwise
// the run that catches up after an outage would hide the missed ones from alerts.
const problemLasts = 10 * time.Minute

// ProblemRun returns the newest of a job's runs that has failed or was missed, or nil if that is resolved.
func ProblemRun(runs []*Run, now time.Time) *Run {
	var successes []*Run
	for _, run := range slices.Backward(runs) {
		switch run.Status {
		case model.RunSucceeded:
			successes = append(successes, run)
		case model.RunFailed, model.RunMissed:
			resolves := func(later *Run) bool {
				requested := later.Actor != "" && !later.EndedAt.Before(*run.EndedAt)
				return requested || now.Sub(*run.EndedAt).Abs() >= problemLasts
			}
			if !slices.ContainsFunc(successes, resolves) {
				return run
			}
		}
	}
	return nil
}

// JobsIn returns the jobs of a project, or all for "", in the order of their keys.
func JobsIn(v View, project string) []*Job {
	prefix := ""
	if project != "" {
		prefix = JobKey(project + "/")
	}
	return Jobs.ListUnder(v, prefix)
}

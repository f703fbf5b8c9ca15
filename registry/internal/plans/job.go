package plans

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const maxProjectJobs = 256

func (t *Target) jobIndex(name string) int {
	return slices.IndexFunc(t.Jobs, func(in model.JobInput) bool { return strings.EqualFold(in.Name, name) })
}

// applyJobs writes the jobs of the target, and deletes the other applied jobs of its members and all of pruned apps.
func (c *change) applyJobs(v View, w *Writes) error {
	if err := core.CheckCount("jobs", len(c.Jobs), maxProjectJobs); err != nil {
		return err
	}
	c.plan.Jobs = c.uses.Jobs.Prune(v, w, c.Name, func(j *state.Job) bool {
		isOfAppliedApp := j.Applied && c.member(j.App) != nil
		return c.jobIndex(j.Name) < 0 && (isOfAppliedApp || isJobOf(j, c.removed))
	})
	for k := range c.Jobs {
		w.Require(func(v View, w *Writes) error { return c.qualifyJob(k, c.applyJob(v, w, k)) })
	}
	return nil
}

func isJobOf(j *state.Job, apps []*model.App) bool {
	return slices.ContainsFunc(apps, func(a *model.App) bool { return a.ID == j.AppID })
}

func (c *change) applyJob(v View, w *Writes, k int) error {
	in := c.Jobs[k]
	switch {
	case c.jobIndex(in.Name) != k:
		return model.InvalidField("name", "two jobs of the project have this name; rename one")
	case c.member(in.App) == nil || cmp.Or(in.Project, c.Name) != c.Name:
		return model.InvalidField("app", "it is not one of the apps that are applied; name one of these")
	}
	in.Project = c.Name
	planned, err := c.uses.Jobs.Apply(v, w, in)
	c.plan.Jobs = append(c.plan.Jobs, planned)
	slices.SortFunc(c.plan.Jobs, func(a, b model.PlannedJob) int { return strings.Compare(a.Name, b.Name) })
	return err
}

// qualifyJob adds the job to an error about its settings.
func (t *Target) qualifyJob(k int, err error) error {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		return err
	}
	out := *known
	out.Message = "job " + model.Printable(model.Redacted(t.Jobs[k].Name), model.MaxNameBytes) + ": " + known.Message
	out.Field = strings.TrimSuffix(fmt.Sprintf("jobs[%d].%s", k, known.Field), ".")
	return &out
}

// RemoveJobs deletes the jobs of a project's apps.
func (r *Area) RemoveJobs(v View, w *Writes, project string, apps []*model.App) []model.PlannedJob {
	return r.uses.Jobs.Prune(v, w, project, func(j *state.Job) bool { return isJobOf(j, apps) })
}

package health

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/internal/text/schedule"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform/appproblem"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Job explains the state of a job.
func (e Explainer) Job(j *appstate.Job) *model.Why {
	w := e.begin(model.KindJob, appstate.Jobs.ID(j.Key()), j.Path(), e.jobVerdict(j))
	runs := appstate.RunsOf(e.View, j)
	problem := appstate.ProblemRun(runs, e.Now)
	switch {
	case j.IsAhead(e.Now):
		w.Summary = fmt.Sprintf("the job %s pauses, because the server's clock was set back", j.Path())
		w.AddReason("the clock had reached %s, and no scheduled time is run twice",
			schedule.Format(j.ScheduledAt, j.TimeZone))
		w.adviseRun(j, "if the clock is right now, run the job to resume its schedule: %s")
	case problem != nil:
		w.explainRun(j, runs, problem)
		if problem.Status == model.RunFailed && !hasSucceededSince(runs, problem) {
			w.leadWithCauses(e.findCausesOfJob(j))
		}
	default:
		w.Well = true
		w.Summary = "nothing is wrong with the job " + j.Path()
	}
	if last := len(runs) - 1; last >= 0 && runs[last] != problem {
		w.AddReason("its newest run, %d, is %s: %s", runs[last].Number, runs[last].Status, runs[last].StatusReason)
		w.NoteOutputs(runs[last].ReasonOutput)
	}
	if j.NextAt != nil {
		w.AddReason("its next run is due on %s", schedule.Format(*j.NextAt, j.TimeZone))
	}
	return w.Why
}

func (e Explainer) jobVerdict(j *appstate.Job) model.Verdict {
	if j.IsAhead(e.Now) {
		return state.VerdictOf("PAUSED", model.SeverityWarning)
	}
	if run := appstate.ProblemRun(appstate.RunsOf(e.View, j), e.Now); run != nil {
		return state.VerdictOf(run.Status, model.SeverityWarning)
	}
	return state.VerdictOf("OK", model.SeverityOK)
}

// countMissed returns the length of the series of missed runs that ends with last, as a text.
func countMissed(runs []*appstate.Run, last *appstate.Run) string {
	times := 0
	for _, run := range slices.Backward(runs[:slices.Index(runs, last)+1]) {
		if run.Status != model.RunMissed {
			break
		}
		times += run.Times
		isPrevious := func(r *appstate.Run) bool { return r.Number == run.Number-1 }
		if run.Number > 1 && !slices.ContainsFunc(runs, isPrevious) {
			return "at least " + phrase.Counted(times, "run") // earlier ones are no longer retained
		}
	}
	return phrase.Counted(times, "run")
}

func hasSucceededSince(runs []*appstate.Run, problem *appstate.Run) bool {
	return slices.ContainsFunc(runs, func(run *appstate.Run) bool {
		return run.Number > problem.Number && run.Status == model.RunSucceeded
	})
}

func (w answer) explainRun(j *appstate.Job, runs []*appstate.Run, run *appstate.Run) {
	w.Summary = fmt.Sprintf("the job %s has missed %s", j.Path(), countMissed(runs, run))
	w.AddReason("run %d, due on %s: %s", run.Number, schedule.Format(run.DueAt, j.TimeZone), run.StatusReason)
	w.NoteOutputs(run.ReasonOutput)
	if run.Status == model.RunFailed {
		w.Summary = fmt.Sprintf("the job %s has failed after %s", j.Path(), phrase.Counted(run.Attempts, "attempt"))
		w.Advise(model.Remedy{
			Title:   "Read its log",
			Text:    "read its log: %s",
			Command: fmt.Sprintf("muster job logs %s --run %d", j.Path(), run.Number),
		})
	}
	if hasSucceededSince(runs, run) {
		w.Summary += ", and has succeeded since"
		w.adviseRun(j, "this warning clears within 10 minutes, or when you run the job: %s")
		return
	}
	w.adviseRun(j, "remove the cause, and run it again: %s")
}

// adviseRun advises another run, unless one is under way, beside which the server may refuse it.
func (w answer) adviseRun(j *appstate.Job, text string) {
	for _, run := range appstate.RunsOf(w.View, j) {
		if run.EndedAt == nil {
			w.Advise(model.Remedy{
				Title:   "Show the runs",
				Text:    fmt.Sprintf("wait for run %d, which is %s: %%s", run.Number, run.Status),
				Command: "muster job history " + j.Path(),
			})
			return
		}
	}
	w.Advise(model.Remedy{
		Title:    "Run the job",
		Text:     text,
		Command:  "muster job run " + j.Path(),
		Mutation: explain.Mutation("runJob", "name", j.Key()),
	})
}

// traceJob blames a dead node that has a run or the volumes, unless the command has failed by itself.
func (t tracer) traceJob(f *explain.Finding, j *appstate.Job) {
	runs := appstate.RunsOf(t.View, j)
	run := appstate.ProblemRun(runs, t.Now)
	if run == nil || run.ExitCode != nil {
		return
	}
	f.Recovered = hasSucceededSince(runs, run)
	for _, other := range runs {
		if other != run && other.Status != model.RunRunning {
			continue
		}
		for n := range t.View.NodesNamed(other.NodeID) {
			t.core.BlameNode(f, n.UID)
		}
	}
	for _, m := range j.Volumes {
		if o := t.View.VolumeRecord(m.Name); o != nil {
			t.core.BlameNode(f, o.Home)
		}
	}
	if a := appstate.App(t.View, j.AppID); a != nil {
		for _, o := range t.platform.VolumeRecordsOf(a) {
			t.core.BlameNode(f, o.Home)
		}
	}
}

func (e Explainer) judgeJob(j *appstate.Job) []*explain.Finding {
	if j == nil || !e.jobVerdict(j).Severity.IsProblem() {
		return nil
	}
	return []*explain.Finding{{
		Key:       "job/" + j.Path(),
		Code:      appproblem.JobFailing,
		Kind:      model.KindJob,
		SubjectID: appstate.Jobs.ID(j.Key()),
		Name:      j.Path(),
		Project:   explain.ProjectOfPath(j.Path()),
		Severity:  model.SeverityWarning,
		Explain:   func() *model.Why { return e.forProblem().Job(j) },
		Source:    j,
	}}
}

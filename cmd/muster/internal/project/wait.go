package project

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const waitTimeout = 30 * time.Minute

// awaitVersion shows the progress of a plan until its version runs. Otherwise it returns a *exit.WaitError.
func awaitVersion(
	ctx context.Context, cli *kit.CLI, api *client.Client, name string, plan *model.ProjectPlan, timeout time.Duration,
) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	timeline := output.NewTimeline(cli.Std.Err, 0)
	defer timeline.Close()
	p, err := api.WaitForProject(ctx, name, func(p *model.AppliedProject) {
		if p.Undo != nil && p.Undo.EndedAt == nil {
			timeline.Note("", string(p.Undo.Status), p.StatusReason, false)
		} else {
			timeline.Note("", string(p.Status), p.StatusReason, false)
		}
	})
	if err == nil && p.Version == plan.Version && p.Status != model.ProjectFailed {
		p, err = await.Verdict(ctx, api, name, p, func(reason string) { timeline.Note("", "waiting", reason, true) })
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return &exit.WaitError{Text: fmt.Sprintf("%s has not settled after %s; the server continues, see muster "+
			"project show %[1]s", name, output.FormatDuration(timeout))}
	case err != nil:
		return err
	case plan.Undo != nil && p.Undo != nil && p.Undo.Status == model.UndoFailed:
		return &exit.WaitError{Text: "the rollback has failed; " + p.Undo.StatusReason}
	case p.Version != plan.Version:
		return await.NewReplacedError(name)
	case p.Status == model.ProjectDegraded && p.Verdict.Is(model.VersionBroken):
		return &exit.WaitError{Text: fmt.Sprintf("version %d of %s is broken: %s; %s",
			p.Version, name, p.Verdict.Reason, adviseOnFailure(ctx, api, name, p))}
	case p.Status == model.ProjectDegraded && plan.RollbackOf == 0 && runsExceptStopped(ctx, api, name):
	case p.Status != model.ProjectRunning:
		return &exit.WaitError{Text: describeApplied(name, p) + "; " + adviseOnFailure(ctx, api, name, p)}
	}
	timeline.Note("", describeApplied(name, p), "", false)
	return nil
}

func adviseOnFailure(ctx context.Context, api *client.Client, name string, p *model.AppliedProject) string {
	return output.FailureAdvice(name, p, describe.Outage(ctx, api, name), "see muster why "+name)
}

// runsExceptStopped reports whether all apps of a project run or have completed, except those that were stopped.
func runsExceptStopped(ctx context.Context, api *client.Client, project string) bool {
	settled := []model.AppStatus{model.AppRunning, model.AppCompleted, model.AppStopped}
	for a, err := range api.AllApps(ctx, &model.AppFilter{Project: &project}) {
		if err != nil || !slices.Contains(settled, a.Status) {
			return false
		}
	}
	return true
}

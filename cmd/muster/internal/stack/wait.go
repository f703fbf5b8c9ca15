package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// progress prints what happens to the apps that a plan changes.
type progress struct {
	to      io.Writer
	hide    func(string) string
	isBrief bool

	timeline  *output.Timeline
	changing  map[string]bool // by app
	watched   map[string]bool // the apps that were said to be watched
	crashed   map[string]bool // the reasons of the crashes that were shown
	hasFailed bool            // a failed release was shown
}

func (p *progress) show(e client.Event) error {
	switch o := e.App; {
	case o == nil || !p.changing[o.Name]:
	case e.Left:
		p.timeline.Note(o.Name, "removed", "", false)
	case o.ReasonCode == model.BecauseWatched && !p.watched[o.Name]:
		p.watched[o.Name] = true
		p.timeline.Note(o.Name, string(o.Status), o.StatusReason, true)
	case o.ReasonCode == model.BecauseCrashing:
		p.timeline.Note(o.Name, string(o.Status), p.hide(o.StatusReason), !p.crashed[o.StatusReason])
		p.crashed[o.StatusReason] = true
	case o.ReasonCode == model.BecauseReleaseFailed && p.isBrief: // the result names the others
		if !p.hasFailed {
			p.timeline.Note(o.Name, string(o.Status), p.hide(o.StatusReason), true)
		}
		p.hasFailed = true
	default:
		p.timeline.Note(o.Name, string(o.Status), p.hide(o.StatusReason), await.IsNews(o))
	}
	return nil
}

// awaitProject shows the progress of r.Plan until the project has settled.
func (p *progress) awaitProject(
	ctx context.Context, api *client.Client, r *Result, timeout time.Duration,
) (*model.AppliedProject, error) {
	p.changing, p.watched = map[string]bool{}, map[string]bool{}
	p.crashed = map[string]bool{}
	width := 0
	for _, a := range r.Plan.Apps {
		if a.Action != model.ActionKeep && a.Action != model.ActionOrphan {
			p.changing[a.Name] = true
			width = max(width, len(a.Name))
		}
	}
	p.timeline = output.NewTimeline(p.to, width)
	if p.isBrief {
		p.timeline.BeBrief(string(model.AppDeploying))
	}
	defer p.timeline.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	if len(p.changing) > 0 {
		watching.Go(func() { // the result does not depend on it
			_ = api.WatchApps(ctx, &model.AppFilter{Project: &r.Project}, client.WatchOptions{StartOver: true}, p.show)
		})
	}
	reason := "the server has not answered"
	state, err := api.WaitForProject(ctx, r.Project, func(now *model.AppliedProject) { reason = now.StatusReason })
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil, &exit.WaitError{Text: fmt.Sprintf("%s has not settled after %s: %s; the server continues, see "+
			"muster project show %[1]s", r.Project, output.FormatDuration(timeout), p.hide(reason))}
	}
	return state, err
}

// timelineView is the rolloutView of `muster up`.
type timelineView struct {
	*up
	published []model.AppID // the apps that may have addresses
}

func (v *timelineView) awaitRollout(ctx context.Context) (err error) {
	v.endPlan()
	r := &v.result
	p := progress{to: v.Std.Err, hide: v.project.HideSecrets, isBrief: !v.printsAll()}
	if v.state, err = p.awaitProject(ctx, v.api, r, v.flags.wait.Timeout); err != nil {
		return err
	}
	if r.Apps, v.published, err = v.listApps(ctx); err != nil {
		return err
	}
	r.Addresses, v.addresses = map[string][]string{}, map[string][]string{}
	for _, o := range r.Apps {
		o.StatusReason = v.project.HideSecrets(o.StatusReason)
	}
	if !v.hasSucceeded(v.state) {
		v.printFailure(ctx, v.state)
	}
	if err := v.judge(ctx, describe.WithoutUndoneVersion(ctx, v.api, r.Project, v.state)); err != nil {
		return errors.Join(err, v.checkFills(ctx), v.printResult())
	}
	return nil
}

func (v *timelineView) findAddresses(ctx context.Context) {
	ctx = v.readAheadOfAddresses(ctx, v.published)
	for _, o := range v.result.Apps {
		if !slices.Contains(v.published, o.ID) {
			continue
		}
		urls := v.awaitHosts(ctx, o)
		if ports, described := describe.AppAddresses(ctx, v.CLI, v.api, o); len(urls)+len(ports) > 0 {
			v.result.Addresses[o.Name], v.addresses[o.Name] = slices.Concat(urls, ports), slices.Concat(urls, described)
		}
	}
}

func (v *timelineView) printResult() error {
	v.result.Status = v.state.Status
	return v.PrintResult(v.result, func(w io.Writer) {
		v.printStatus(w, v.state)
		for _, o := range v.result.Apps {
			if addresses := v.addresses[o.Name]; len(addresses) > 0 {
				printLine(v.Std.Err, "address of %s: %s", o.Name, strings.Join(addresses, ", "))
			}
		}
	})
}

// printStatus prints the table of apps, unless one line or the failure says it all.
func (u *up) printStatus(w io.Writer, state *model.AppliedProject) {
	switch {
	case u.isBrief() && state.Status == model.ProjectRunning:
		printLine(w, "version %d of %s is %s", state.Version, u.result.Project, state.Status)
	case u.printsAll(), u.hasSucceeded(state) && !state.Verdict.Is(model.VersionBroken):
		describe.AppListing(u.CLI).PrintTable(w, u.result.Apps...)
	}
}

// hasSucceeded reports whether the project runs or, if services were named, whether these do. It leaves a
// broken front page to awaitVerdict.
func (u *up) hasSucceeded(state *model.AppliedProject) bool {
	fails := func(o *client.App) bool {
		isUp := o.Status == model.AppRunning || o.Status == model.AppCompleted
		runsPlanned := isUp && !hasFallenBack(o) && o.TargetRelease >= plannedRelease(u.result.Plan, o.Name)
		return u.project.Service(o.Name) != nil && !runsPlanned
	}
	if state.Status == model.ProjectRunning {
		return true
	}
	isPaused := func(o *client.App) bool { return o.Status == model.AppPaused }
	isHeldUp := state.Status == model.ProjectFailed || slices.ContainsFunc(u.result.Apps, isPaused)
	if isHeldUp && len(consent.DeferredWarnings(u.result.Plan.Warnings)) > 0 {
		// Its domains wait for other services too.
		return false
	}
	isBroken := state.Status == model.ProjectDegraded && state.Verdict.Is(model.VersionBroken)
	judgesApps := len(u.flags.services) > 0 || isBroken
	return judgesApps && !slices.ContainsFunc(u.result.Apps, fails)
}

// hasFallenBack reports whether an app runs its former code after a failure. Its target can still be the newest
// release, because the server adds one for a secret that was set meanwhile.
func hasFallenBack(o *client.App) bool {
	return o.TargetRelease == o.LatestRelease && o.ReasonCode == model.BecauseReleaseFailed
}

// plannedRelease returns the release that a plan creates for an app, or 0.
func plannedRelease(plan *model.ProjectPlan, app string) int {
	for _, a := range plan.Apps {
		if a.Name == app && a.Plan != nil {
			return a.Plan.Release
		}
	}
	return 0
}

// judge returns a *exit.WaitError unless the version of this run is RUNNING.
func (u *up) judge(ctx context.Context, state *model.AppliedProject) error {
	name, version := u.result.Project, u.result.Plan.Version
	advice := "see muster why " + name
	switch {
	case state.Status == model.ProjectRemoved:
		return &exit.WaitError{Text: name + " was removed meanwhile"}
	case state.Version != version && len(state.UndoPoints) > 0 && state.UndoPoints[0].Status == model.JobFailed:
		advice = fmt.Sprintf("version %d was rolled back: correct it and run muster up again", version)
	case state.Version != version:
		return &exit.WaitError{Text: fmt.Sprintf("version %d of %s was superseded by version %d; "+
			"see muster project history %[2]s", version, name, state.Version)}
	case u.hasSucceeded(state):
		return nil
	case state.Status == model.ProjectFailed && state.FormerVersion > 0:
		advice = "correct it and run muster up again, or undo all of it with muster project rollback " + name
	case state.Status == model.ProjectFailed:
		advice = "correct it and run muster up again"
	}
	advice = output.FailureAdvice(name, u.withUsefulUndo(state), u.describeOutage(ctx), advice)
	if !u.printsAll() && !u.hasSucceeded(state) { // printFailure has printed the cause
		return &exit.WaitError{Text: fmt.Sprintf("%s is %s; %s", name, state.Status, advice)}
	}
	return &exit.WaitError{
		Text: fmt.Sprintf("%s is %s: %s; %s", name, state.Status, u.project.HideSecrets(state.StatusReason), advice),
	}
}

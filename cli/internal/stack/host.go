package stack

import (
	"context"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/host"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/model"
)

// addHosts applies --host and --remove-host.
func (u *up) addHosts() error {
	for _, given := range u.flags.hosts {
		s, text, err := u.cutService("--host", given)
		if err != nil {
			return err
		}
		h, err := host.Parse(text)
		if err != nil {
			return exit.UsageError("--host for %s: %w", s.Name, err)
		}
		h.Pinned = new(true)
		s.AddHost(h)
	}
	for _, given := range u.flags.removeHosts {
		s, name, err := u.cutService("--remove-host", given)
		if err != nil {
			return err
		}
		s.App.RemoveHosts = append(s.App.RemoveHosts, name)
	}
	return nil
}

// cutService splits SERVICE=HOST. Its error does not repeat the text, which may have a password.
func (u *up) cutService(flag, given string) (*compose.Service, string, error) {
	name, rest, _ := strings.Cut(given, "=")
	if s := u.project.Service(strings.TrimSpace(name)); s != nil && rest != "" {
		return s, strings.TrimSpace(rest), nil
	}
	var names []string
	for _, s := range u.project.Services {
		names = append(names, s.Name)
	}
	return nil, "", exit.UsageError("%s takes SERVICE=NAME, such as %s=shop.example; the services are %s",
		flag, names[0], output.JoinWords(names, "and"))
}

// awaitHosts returns the URLs of an app, each with its problem if it has one. It adds to u.downURLs if the
// command waits for this app and no rollout has judged it.
func (u *up) awaitHosts(ctx context.Context, o *client.App) (urls []string) {
	hosts := host.Await(ctx, u.api, o.ID)
	isAwaited := u.flags.wait.Wanted && u.project.Service(o.Name) != nil
	for _, h := range hosts {
		urls = append(urls, host.Describe(h))
		if h.State == "DOWN" && isAwaited && !u.isJudged(o) {
			u.downURLs = append(u.downURLs, h.URL)
		}
		if plannedRelease(u.result.Plan, o.Name) > 0 {
			u.notePage(h.FrontPageNote)
		}
	}
	return urls
}

// isJudged reports whether the server has compared the front pages of an app in this update.
func (u *up) isJudged(o *client.App) bool {
	return plannedRelease(u.result.Plan, o.Name) > 0 && !u.state.Verdict.Is(model.VersionInconclusive)
}

// noteServedURLs records which domains of the unchanged services work, unless the server is known to give verdicts. One
// from before 0.7.0 judges only the services that it updates, but a proxy also fails with the app behind it.
func (u *up) noteServedURLs(ctx context.Context, plan *model.ProjectPlan) {
	if u.base.Verdict != nil {
		return
	}
	kept := map[string]bool{}
	for _, a := range plan.Apps {
		if a.Action == model.ActionKeep {
			kept[strings.ToLower(model.AppPath(u.result.Project, a.Name))] = true
		}
	}
	if !u.flags.wait.Wanted || len(kept) == 0 || len(kept) == len(plan.Apps) {
		return
	}
	hosts, _ := u.api.Hosts(ctx) // without them, nothing is compared
	var urls []string
	for _, h := range hosts {
		if kept[strings.ToLower(h.AppName)] && h.Status == model.HostReady && h.RedirectTo == "" {
			urls = append(urls, h.URL)
		}
	}
	u.urlsBefore = host.SurveyURLs(ctx, u.api, urls)
}

// checkServedURLs fails if the update has broken one of them, or has left a domain down.
func (u *up) checkServedURLs(ctx context.Context) error {
	if u.state.Verdict != nil {
		u.urlsBefore = host.Survey{}
	}
	warn := func(text string) { printLine(u.Std.Err, "warning: %s", text) }
	advice := "return to the previous code with muster project rollback " + u.result.Project
	err := host.AwaitServed(ctx, u.api, u.urlsBefore.Served, warn)
	if err == nil {
		// The previous version may be broken too.
		advice = fmt.Sprintf("find a version that worked in muster project history %s, and run muster project "+
			"rollback %[1]s --to VERSION", u.result.Project)
		err = host.AwaitRepaired(ctx, u.api, u.urlsBefore, u.downURLs, warn)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	return &exit.WaitError{Text: fmt.Sprintf("%v: see muster logs, or %s", err, advice)}
}

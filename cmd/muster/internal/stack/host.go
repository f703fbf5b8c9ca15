package stack

import (
	"context"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hostflag"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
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
		h, err := hostflag.Parse(text)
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
	hosts := await.AppHosts(ctx, u.api, o.ID)
	isAwaited := u.flags.wait.Wanted && u.project.Service(o.Name) != nil
	for _, h := range hosts {
		urls = append(urls, describe.HostLink(h))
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

// checkServedURLs fails if the update has left a domain down.
func (u *up) checkServedURLs(ctx context.Context) error {
	err := await.Repaired(ctx, u.api, u.downURLs)
	if err == nil || ctx.Err() != nil {
		return err
	}
	// The previous version may be broken too, so a plain rollback is no advice.
	return &exit.WaitError{Text: fmt.Sprintf("%v: see muster logs, or find a version that worked in "+
		"muster project history %s, and run muster project rollback %[2]s --to VERSION", err, u.result.Project)}
}

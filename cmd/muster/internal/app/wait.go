package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

func declareAppWait(f *pflag.FlagSet, w *kit.WaitFlags) {
	f.BoolVar(&w.Wanted, "wait", false, "show each step until the app is as requested, or its release has failed")
	f.DurationVar(&w.Timeout, "wait-timeout", 30*time.Minute, "maximum time for --wait")
}

// outcome is the result that a deployment prints.
type outcome struct {
	*client.Deployment
	Unchanged bool              `json:"unchanged,omitempty"`
	Addresses []string          `json:"addresses"`
	Hosts     describe.HostList `json:"hosts,omitempty"`

	described []string // Addresses, each with who reaches it
}

// finishOutcome prints what a deployment changes, waits if --wait is set, and prints the app with its address.
func finishOutcome(ctx context.Context, cli *kit.CLI, api *client.Client, o outcome, w kit.WaitFlags) error {
	d, name := o.Deployment, output.AppPath(o.App)
	if cli.Format == output.AsTable && o.Unchanged {
		_, _ = fmt.Fprintf(cli.Std.Err, "%s is unchanged: it keeps release %d\n", name, d.Release.Number)
	}
	if cli.Format == output.AsTable && (d.Release.Number > 1 || d.App.CurrentRelease != 0) { // at first, all is new
		printChanges(cli.Std.Err, d.Changes)
	}
	consent.PrintPlanOutcome(cli, d)
	wait := await.AppWait{API: api, App: d.App, Release: d.Release}
	failure := await.App(ctx, cli, &wait, w)
	if _, missed := errors.AsType[*exit.WaitError](failure); failure != nil && !missed {
		return failure
	}
	d.App, d.Release = wait.App, wait.Release
	deferred := consent.DeferredWarnings(d.Warnings)
	if failure == nil && w.Wanted && len(deferred) > 0 && d.App.ReasonCode == model.BecauseRouteFailed {
		failure, deferred = &exit.WaitError{Text: d.App.StatusReason + "; correct it and deploy again"}, nil
	}
	if failure == nil && w.Wanted && len(deferred) > 0 {
		failure = awaitOtherRollouts(ctx, api, d.App, deferred, w.Timeout)
	}
	if failure != nil && d.Release.Status == model.ReleaseFailed {
		printOutput(cli.Std.Err, d.Release)
		if d.Release.Output != "" {
			_, _ = fmt.Fprintf(cli.Std.Err, "  the whole log: muster logs %s --release %d\n", name, d.Release.Number)
		}
	}
	if failure != nil {
		consent.PrintWarnings(cli, deferred)
	}
	o.Addresses, o.described = describe.DeploymentAddresses(ctx, cli, api, d)
	if w.Wanted && failure == nil {
		o.Hosts = await.AppHosts(ctx, api, d.App.ID)
		failure = checkNoneClosed(o.Hosts)
	} else {
		o.Hosts, _ = api.AppHosts(ctx, d.App.ID) // the deployment was accepted in any case
	}
	if failure == nil && cli.Format == output.AsTable {
		printAddresses(cli.Std.Err, o)
	}
	return errors.Join(failure, cli.PrintResult(o, func(out io.Writer) {
		describe.AppListing(cli).PrintTable(out, d.App)
	}))
}

// awaitOtherRollouts waits for the project of an app, if a change of its domains has outlasted its own rollout.
func awaitOtherRollouts(
	ctx context.Context, api *client.Client, a *client.App, deferred []model.Warning, timeout time.Duration,
) error {
	hosts := await.AppHosts(ctx, api, a.ID)
	stillWaits := func(h model.Host) bool {
		return slices.ContainsFunc(deferred, func(w model.Warning) bool { return strings.Contains(h.StatusReason, w.Message) })
	}
	if !slices.ContainsFunc(hosts, stillWaits) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	state, err := api.WaitForProject(ctx, a.Project, func(*model.AppliedProject) {})
	if errors.Is(err, context.DeadlineExceeded) {
		return &exit.WaitError{Text: a.Project + " has not settled in time; see muster project show " + a.Project}
	}
	if err == nil && state.Status == model.ProjectFailed {
		return &exit.WaitError{Text: a.Project + " is FAILED; see muster why " + a.Project}
	}
	return err
}

// checkNoneClosed fails if an unfinished update still keeps a domain closed. The deployment has then not reached its
// visitors.
func checkNoneClosed(hosts describe.HostList) error {
	for _, h := range hosts {
		if slices.Contains(h.Withheld, routing.OldRelease) {
			return &exit.WaitError{Text: h.URL + " is not served: " + h.StatusReason}
		}
	}
	return nil
}

// finishApp waits if --wait is set, and prints the app.
func finishApp(ctx context.Context, cli *kit.CLI, wait await.AppWait, w kit.WaitFlags) error {
	o := wait.App
	failure := await.App(ctx, cli, &wait, w)
	if _, missed := errors.AsType[*exit.WaitError](failure); failure != nil && !missed {
		return failure
	}
	if wait.Gone && cli.Format == output.AsTable {
		_, err := fmt.Fprintf(cli.Std.Out, "%s was removed\n", output.AppPath(o))
		return errors.Join(failure, err)
	}
	return errors.Join(failure, cli.PrintResult(wait.App, func(out io.Writer) {
		describe.AppListing(cli).PrintTable(out, wait.App)
	}))
}

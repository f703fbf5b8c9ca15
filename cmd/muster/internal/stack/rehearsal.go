package stack

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// cancelTime is the time for the server to confirm a cancellation after Ctrl-C.
const cancelTime = 5 * time.Second

type rehearsalFlags struct {
	wanted, only bool
	without      []string
	accept       string
}

func (r *rehearsalFlags) declare(f *pflag.FlagSet) {
	f.BoolVar(&r.wanted, "rehearse", false,
		"first try the update on an isolated copy with the real data, for at most --wait-timeout")
	f.BoolVar(&r.only, "rehearse-only", false, "rehearse, and leave the project as it is")
	f.StringArrayVar(&r.without, "without", nil, "leave this `VOLUME` empty in the rehearsal; may be repeated")
	f.StringVar(&r.accept, "accept", "",
		"accept the differences that this earlier `REHEARSAL` has found, such as shop.3")
}

func (r *rehearsalFlags) validate() error {
	switch {
	case r.wanted, r.only:
	case len(r.without) > 0:
		return exit.UsageError("--without needs --rehearse")
	case r.accept != "":
		return exit.UsageError("--accept needs --rehearse")
	}
	return nil
}

// rehearse has the server try and apply an input. It fails unless the rehearsal passes.
func (u *up) rehearse(ctx context.Context, in model.ApplyProjectInput) error {
	flags := u.flags.rehearsal
	timeout := min(max(u.flags.wait.Timeout, time.Minute), model.MaxRehearsalTimeout)
	options := &model.RehearsalOptions{
		Only:    flags.only,
		Without: flags.without,
		Timeout: &timeout,
		Accept:  flags.accept,
	}
	begun, err := u.api.RehearseProject(ctx, model.RehearseProjectInput{Update: in, Options: options})
	switch {
	case err != nil && ctx.Err() != nil:
		u.Notify("the rehearsal may have begun; to cancel it, run muster project rehearsal %s --cancel", in.Name)
		return err
	case err != nil:
		return u.project.ExplainError(err)
	}
	o, err := await.Rehearsal(ctx, u.CLI, u.api, begun)
	if err != nil {
		u.cancelRehearsal(ctx, begun)
		if ctx.Err() != nil { // the usual message says that the server continues
			return exit.Status(exit.Interrupted)
		}
		return err
	}
	u.hideSecretsIn(o)
	u.result.Rehearsal = o
	if u.Format == output.AsTable {
		describe.PrintRehearsalChecks(u.Std.Err, o)
		u.printRehearsalLog(ctx, o)
		describe.PrintRehearsalReport(u.Std.Err, o)
	}
	summary := describe.RehearsalResult(o)
	switch {
	case o.Result != model.RehearsalPassed || o.NotApplied != "":
		return errors.Join(&exit.WaitError{Text: summary}, u.PrintResult(u.result, func(io.Writer) {}))
	case flags.only:
		return u.PrintResult(u.result, func(w io.Writer) { printLine(w, "%s", summary) })
	}
	printLine(u.Std.Err, "%s", summary)
	u.result.Plan.Version = o.Version
	return nil
}

// cancelRehearsal keeps the server from applying an update after its sender has given up.
func (u *up) cancelRehearsal(ctx context.Context, o *model.Rehearsal) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTime)
	defer cancel()
	if _, err := u.api.CancelRehearsal(ctx, o.ID); err != nil {
		u.Notify("the rehearsal is not cancelled: %v; see muster project rehearsal %s", err, o.ID)
		return
	}
	u.Notify("the rehearsal is cancelled, and %s stays as it is", o.Project)
}

func (u *up) hideSecretsIn(o *model.Rehearsal) {
	texts := []*string{&o.StatusReason, &o.NotApplied}
	for k := range o.Checks {
		texts = append(texts, &o.Checks[k].Before, &o.Checks[k].After)
	}
	if o.Report != nil {
		for k := range o.Report.Findings {
			texts = append(texts, &o.Report.Findings[k].Text)
		}
	}
	for _, text := range texts {
		*text = u.project.HideSecrets(*text)
	}
}

// printRehearsalLog prints the last lines of the first app that has failed a check. If pages have failed instead, it
// takes the first app that serves any. The changed apps come before one that serves pages, which may be their proxy.
func (u *up) printRehearsalLog(ctx context.Context, o *model.Rehearsal) {
	k := slices.IndexFunc(o.Checks, func(c model.RehearsalCheck) bool { return !c.Passed })
	if k < 0 && o.Result == model.RehearsalFailed {
		k = slices.IndexFunc(o.Checks, func(c model.RehearsalCheck) bool { return c.Kind == model.RehearsalHost })
	}
	if k < 0 || o.Result == model.RehearsalPassed {
		return
	}
	log, _ := u.api.RehearsalLog(ctx, o.ID) // the result has the reason too
	byApp := map[string]string{}
	for line := range strings.Lines(u.project.HideSecrets(log)) {
		app, text, _ := strings.Cut(line, " | ")
		byApp[app] += text
	}
	failed := o.Checks[k].App
	var suspects []string
	servesPages := func(c model.RehearsalCheck) bool { return c.App == failed && c.Kind == model.RehearsalHost }
	if slices.ContainsFunc(o.Checks, servesPages) {
		suspects = slices.DeleteFunc(u.changedApps(), func(app string) bool { return app == failed || byApp[app] == "" })
	}
	for _, app := range append(lastOf(suspects, maxSuspects), failed) {
		printLogEnd(u.Std.Err, app+" | ", byApp[app], shownLogLines)
	}
	printLine(u.Std.Err, "  the logs of all apps: muster project rehearsal %s --log", o.ID)
}

package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const copyLong = `Start a copy of a project from its backups, with the version that ran then and its secrets.

The copy is isolated: its apps connect only to each other, so they send no mail and charge
no card. It has no forwarded ports, domains, schedules, backups or alerts. Reach it with muster
forward and muster exec. muster up -p NAME tries an update in it. It is deleted with its data
when its time has passed, or by muster down -p NAME.

--kept opens data that an undo or a restore has set aside, so that you can fetch rows from it.
The kept volume is backed up first, and stays as it is.`

// copying is one run of `muster project copy`.
type copying struct {
	*kit.CLI
	input        model.CopyProjectInput
	at, lifetime string
	planOnly     bool
	wait         kit.WaitFlags
}

func copyCommand(cli *kit.CLI) *cobra.Command {
	r := &copying{CLI: cli}
	c := &cobra.Command{
		Use:     "copy PROJECT NAME",
		Short:   "Start an isolated copy of a project from its backups",
		Long:    copyLong,
		Example: "  muster project copy shop try\n  muster project copy shop try --at yesterday --for 2d --without media",
		Args:    kit.ExactArgs(2, "a project, and a name for its copy"),
		RunE: func(c *cobra.Command, args []string) error {
			r.input.Name, r.input.As = args[0], strings.ToLower(args[1])
			if err := r.parseTimes(); err != nil {
				return err
			}
			return r.run(c.Context())
		},
	}
	f := c.Flags()
	f.StringVar(&r.at, "at", "", "use the last backups up to this `TIME`: "+momentExamples)
	f.StringVar(&r.lifetime, "for", "1d", "delete the copy after this `TIME`, such as 3h or 2d")
	f.StringArrayVar(&r.input.Without, "without", nil, "let this `VOLUME` start empty; may be repeated")
	f.StringArrayVar(&r.input.Kept, "kept", nil,
		"use this kept `VOLUME` in place of the volume that replaced it; may be repeated")
	f.BoolVar(&r.planOnly, "plan", false, "only show what would be copied")
	f.BoolVar(&r.wait.Wanted, "wait", true, "wait until the copy runs, or has failed")
	f.DurationVar(&r.wait.Timeout, "wait-timeout", time.Hour, "maximum time for --wait")
	return c
}

func (r *copying) parseTimes() error {
	lifetime, ok := parseSpan(r.lifetime)
	if !ok || lifetime < model.MinCopyLifetime || lifetime > model.MaxCopyLifetime {
		return model.InvalidField("--for", "%.80q is not a time from 1m to 90d", r.lifetime)
	}
	r.input.Lifetime = &lifetime
	if r.at == "" {
		return nil
	}
	at, ok := parseMoment(r.at, time.Now())
	if !ok {
		return model.InvalidField("--at", "%.80q is not a time in the past; write %s", r.at, momentExamples)
	}
	r.input.At = &at
	return nil
}

func (r *copying) run(ctx context.Context) error {
	api, err := r.Connect()
	if err != nil {
		return err
	}
	call := api.CopyProject
	if r.planOnly {
		call = api.PlanProjectCopy
	} else if err := r.backUpKept(ctx, api); err != nil {
		return err
	}
	plan, err := call(ctx, r.input)
	if err != nil {
		return err
	}
	consent.PrintWarnings(r.CLI, plan.Warnings)
	if err := r.PrintResult(plan, func(w io.Writer) { r.printPlan(w, plan) }); err != nil || r.planOnly || !r.wait.Wanted {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.wait.Timeout)
	defer cancel()
	err = r.awaitCopy(ctx, api)
	if errors.Is(err, context.DeadlineExceeded) {
		return &exit.WaitError{Text: fmt.Sprintf("%s does not run after %s; the server continues, see muster project "+
			"show %[1]s", r.input.As, output.FormatDuration(r.wait.Timeout))}
	}
	return err
}

// backUpKept makes the backups from which the copy gets the volumes of --kept, unless the copy would be refused.
func (r *copying) backUpKept(ctx context.Context, api *client.Client) error {
	if len(r.input.Kept) == 0 {
		return nil
	}
	if _, err := api.PlanProjectCopy(ctx, r.input); err != nil {
		return err
	}
	for _, name := range r.input.Kept {
		j, err := api.BackUpVolume(ctx, name)
		if err != nil {
			return err
		}
		if _, err := await.VolumeJob(ctx, r.CLI, api, j); err != nil {
			return err
		}
	}
	return nil
}

func (r *copying) printPlan(w io.Writer, plan *model.CopyPlan) {
	verb := "is"
	if r.planOnly {
		verb = "would be"
	}
	_, _ = fmt.Fprintln(w, plan.Copy.Name, verb, describeCopy(plan.Copy))
	t := &output.Table{Paint: r.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("VOLUME", "FROM", "BACKUP", "SIZE", "NODE")
	for _, o := range plan.Copy.Volumes {
		size := ""
		if o.Size > 0 {
			size = phrase.Size(o.Size)
		}
		t.AddRow(o.Name, cmp.Or(o.Kept, o.From), cmp.Or(o.Backup, "none"), size, string(o.Node))
	}
	if len(plan.Copy.Volumes) > 0 {
		t.Print(w)
	}
	if len(plan.Dropped) > 0 {
		_, _ = fmt.Fprintf(w, "It runs without %s.\n", output.OneLine(strings.Join(plan.Dropped, ", ")))
	}
}

func describeCopy(o *model.ProjectCopy) string {
	text := "a copy of " + o.CopyOf
	if o.Version > 0 {
		text += fmt.Sprintf(" (version %d)", o.Version)
	}
	if o.DataAt != nil {
		text += " with the data of " + output.FormatTime(*o.DataAt)
	}
	return text + ", until " + output.FormatTime(o.ExpiresAt) + "."
}

func printCopy(w io.Writer, o *model.ProjectCopy) {
	_, _ = fmt.Fprintln(w, o.Name, "is", describeCopy(o))
	if o.Status != model.CopyStarted {
		_, _ = fmt.Fprintln(w, strings.TrimSuffix("It is "+string(o.Status)+": "+output.OneLine(o.StatusReason), ": "))
	}
}

func (r *copying) awaitCopy(ctx context.Context, api *client.Client) error {
	name, began := r.input.As, time.Now()
	show := func(text string) {
		_, _ = fmt.Fprintf(r.Std.Err, "%4.0fs  %s\n", time.Since(began).Seconds(), output.OneLine(text))
	}
	show("restoring its volumes")
	switch o, err := api.WaitForCopy(ctx, name); {
	case err != nil:
		return err
	case o == nil:
		return &exit.WaitError{Text: name + " was removed before it started"}
	case o.Status == model.CopyFailed:
		return &exit.WaitError{Text: name + " has not started: " + o.StatusReason + "; remove it with muster down -p " + name}
	}
	p, err := api.WaitForProject(ctx, name, func(p *model.AppliedProject) { show(p.StatusReason) })
	if err != nil {
		return err
	}
	if p.Status != model.ProjectRunning {
		return &exit.WaitError{Text: describeApplied(name, p) + "; it cannot connect to the outside, see muster why " + name}
	}
	show(name + " runs. Reach it with muster forward " + name + "/APP, and delete it with muster down -p " + name)
	return nil
}

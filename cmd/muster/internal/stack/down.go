package stack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/model"
)

const downLong = `Remove the apps that muster up has deployed for a project. Other apps stay.

Volumes stay too, so the next muster up has the same data. --volumes deletes those that
the services of the files mount; with --project and no --file, all that the project has
created. It never deletes one that is external, is shared with others, or has the live
copy of a relative bind mount. It also forgets the domains of muster up --host. The
command asks before it deletes a volume, so a script needs --yes.
A copy of a project is always deleted with its data.`

const downYesUsage = "do not ask before deleting volumes, or removing a project from another directory"

type down struct {
	*kit.CLI
	project       projectdir.Flags
	wait          kit.WaitFlags
	consent       consentFlags
	volumes, plan bool
	profiles      []string // of muster compose
	// prepare, unless nil, runs after the questions and before the removal.
	prepare func(context.Context) error
}

// DownCommand returns `muster down`.
func DownCommand(cli *kit.CLI) *cobra.Command {
	d := &down{CLI: cli}
	c := &cobra.Command{
		Use:         "down",
		Short:       "Remove the apps of a Compose project; volumes stay",
		Long:        downLong,
		Example:     "  muster down\n  muster down -p shop --volumes --plan",
		Args:        noServices("name the project with -p, or remove one app with muster rm"),
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, _ []string) error { return d.run(c.Context()) },
	}
	f := c.Flags()
	d.project.Declare(f)
	f.BoolVarP(&d.volumes, "volumes", "v", false, "also delete the project's own volumes, with their data")
	f.BoolVar(&d.plan, "plan", false, "only show what would be removed")
	d.consent.declare(cli, f, downYesUsage)
	f.BoolVar(&d.wait.Wanted, "wait", true, "wait until the apps are removed")
	f.DurationVar(&d.wait.Timeout, "wait-timeout", waitTimeout, "maximum time for --wait")
	return c
}

func (d *down) run(ctx context.Context) error {
	name, dir, err := d.project.Identify(d.CLI)
	if err != nil {
		return err
	}
	api, err := d.Connect()
	if err != nil {
		return err
	}
	applied, err := projectdir.Applied(ctx, api, name)
	if err != nil {
		return err
	}
	r := &Result{Project: strings.ToLower(name)}
	if p, err := api.Project(ctx, name); err == nil && p.Copy != nil {
		if err := checkCopyNamed(d.CLI, d.project.Name, p.Copy); err != nil {
			return err
		}
		return d.removeCopy(ctx, api, r)
	}
	if applied == nil { // like Docker Compose, so that scripts can begin with down
		return d.PrintResult(r, func(w io.Writer) { printLine(w, "%s has nothing that muster up has deployed", name) })
	}
	in := model.RemoveProjectInput{Name: name, Volumes: d.volumes}
	if r.Plan, err = d.planRemoval(ctx, api, &in); err != nil {
		return err
	}
	d.printWarnings(slices.DeleteFunc(slices.Clone(r.Plan.Warnings), dropsHosts))
	if d.plan {
		return d.PrintResult(r, func(w io.Writer) { printRemoval(w, r) })
	}
	if d.Format == output.AsTable {
		printRemoval(d.Std.Err, r)
		printLine(d.Std.Err, "")
	}
	if err := d.confirmSource(ctx, name, dir, applied); err != nil {
		return err
	}
	if err := d.consent.confirm(ctx, d.CLI, r.Plan.Risks()...); err != nil { // before anything is stopped
		return err
	}
	if err := d.confirmDeletion(ctx, api, r); err != nil {
		return err
	}
	if d.prepare != nil {
		if err := d.prepare(ctx); err != nil {
			return err
		}
	}
	if _, err := d.sendRemoval(ctx, api, in); err != nil {
		return err
	}
	if err := d.finish(ctx, api, r); err != nil {
		return err
	}
	localpath.NoteStopped(ctx, d.CLI, api, r.Project, nil)
	return nil
}

// removeCopy deletes a copy of a project, which may have no apps.
func (d *down) removeCopy(ctx context.Context, api *client.Client, r *Result) (err error) {
	in := model.RemoveProjectInput{Name: r.Project}
	if r.Plan, err = api.PlanProjectRemoval(ctx, in); err != nil {
		return err
	}
	d.printWarnings(r.Plan.Warnings)
	if !d.plan {
		if r.Plan, err = d.sendRemoval(ctx, api, in); err != nil {
			return err
		}
	}
	if !d.plan && d.wait.Wanted {
		ctx, cancel := context.WithTimeout(ctx, d.wait.Timeout)
		defer cancel()
		if _, err := api.WaitForCopy(ctx, r.Project); errors.Is(err, context.DeadlineExceeded) {
			return &exit.WaitError{Text: "the server is still removing the copy; see muster project show " + r.Project}
		} else if err != nil {
			return err
		}
		r.Status = model.ProjectRemoved
	}
	return d.PrintResult(r, func(w io.Writer) {
		printRemoval(w, r)
		if r.Status == model.ProjectRemoved {
			printLine(w, "the copy %s was removed", r.Project)
		}
	})
}

// printWarnings leaves the risks to the consent, which shows them when it asks.
func (d *down) printWarnings(warnings []model.Warning) {
	consent.PrintWarnings(d.CLI, d.Consent.WithoutQuestions(warnings, d.plan))
}

func (d *down) sendRemoval(
	ctx context.Context, api *client.Client, in model.RemoveProjectInput,
) (plan *model.ProjectPlan, err error) {
	err = d.Consent.SendInterrupting(ctx, func(interrupts bool) error {
		in.InterruptMigration = interrupts
		plan, err = api.RemoveProject(ctx, in)
		return err
	})
	return plan, err
}

// confirmSource asks if the project comes from another directory than dir, unless that is empty.
func (d *down) confirmSource(ctx context.Context, name, dir string, applied *model.AppliedProject) error {
	if dir == "" || dir == applied.Source {
		return nil
	}
	return d.consent.confirm(ctx, d.CLI, model.Warning{
		Code:    codeTakeOver,
		Message: name + " was deployed from another directory, " + applied.Source,
		Avoid:   "run this command there, if you mean that project",
	})
}

func (d *down) finish(ctx context.Context, api *client.Client, r *Result) error {
	if !d.wait.Wanted {
		return d.PrintResult(r, func(w io.Writer) { printLine(w, "the server is removing %s", r.Project) })
	}
	p := progress{to: d.Std.Err, hide: output.Redact}
	state, err := p.awaitProject(ctx, api, r, d.wait.Timeout)
	if err != nil {
		return err
	}
	if r.Status = state.Status; r.Status != model.ProjectRemoved {
		return &exit.WaitError{Text: fmt.Sprintf("%s is %s because of a later request", r.Project, r.Status)}
	}
	return d.PrintResult(r, func(w io.Writer) { printLine(w, "%s was removed", r.Project) })
}

func printRemoval(w io.Writer, r *Result) {
	var rows []row
	for _, a := range r.Plan.Apps {
		if a.Action == model.ActionRemove {
			rows = append(rows, row{"-", a.Name, a.Reason})
		}
	}
	printLine(w, "%s: %s to remove", r.Project, output.FormatCount(len(rows), "service"))
	printSection(w, "services", rows)
	printSection(w, "jobs", jobRows(r.Plan))
	printSection(w, "volumes", leftVolumeRows(r.Plan))
	for _, effect := range r.Plan.Warnings {
		if dropsHosts(effect) {
			_, _ = fmt.Fprintf(w, "\n%s\n", output.OneLine(effect.Message))
		}
	}
}

// dropsHosts reports whether a warning only says that domains go with their project, as its user expects.
func dropsHosts(w model.Warning) bool { return w.Code == model.WarnHostDropped }

package project

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const rollbackLong = `Return a project that muster up has deployed to the last earlier version that worked: its
images, settings, variables, files and secrets. Apps that were added since are removed, and removed
ones return. Volumes keep their data, so migrations and other one-shots do not run again,
unless you give --run-one-shots. muster project history lists the versions.

--with-data also returns the volumes to the backup from before the last update, or from before
its first attempt. The project stops for a moment. Later writes are kept in other volumes.
Its plan names the newer backups, which --to selects by their ids.`

// rollback is one run of `muster project rollback`.
type rollback struct {
	*kit.CLI
	input    model.RollbackProjectInput
	planOnly bool
	wait     kit.WaitFlags

	withData, yes bool
	decisions     model.UndoInput
	shown         bool // the user has confirmed the plan
}

func rollbackCommand(cli *kit.CLI) *cobra.Command {
	r := &rollback{CLI: cli}
	c := &cobra.Command{
		Use:   "rollback PROJECT",
		Short: "Return all apps of a project to its previous version",
		Long:  rollbackLong,
		Example: "  muster project rollback shop --wait\n  muster project rollback shop --to 3 --plan\n" +
			"  muster project rollback shop --with-data --wait",
		Args: kit.ExactArgs(1, "the name of a project"),
		RunE: func(c *cobra.Command, args []string) error {
			if r.decisions.Point != "" && !r.withData {
				return exit.UsageError("--to takes the number of a version; the id of a backup needs --with-data")
			}
			if c.Flags().Changed("to") && r.input.Version < 1 && r.decisions.Point == "" {
				return model.InvalidField("--to", "versions are numbered from 1; see muster project history")
			}
			if r.withData {
				r.input.WithData = &r.decisions
			} else if len(r.decisions.Restore)+len(r.decisions.Keep) > 0 {
				return exit.UsageError("--restore-volume and --keep-volume need --with-data")
			}
			r.input.Name = args[0]
			return r.run(c.Context())
		},
	}
	f := c.Flags()
	f.Var(destination{&r.input.Version, &r.decisions.Point}, "to",
		"return to this `VERSION` instead; with --with-data also to the backup with this id")
	cli.Consent.DeclareInterruption(f)
	f.BoolVar(&r.input.RunOneShots, "run-one-shots", false, "run one-shots again if they or their dependents change")
	f.BoolVar(&r.withData, "with-data", false, "also restore the volumes from the backup before the update")
	f.StringArrayVar(&r.decisions.Restore, "restore-volume", nil,
		"with --with-data: restore this shared or external `VOLUME` too; may be repeated")
	f.StringArrayVar(&r.decisions.Keep, "keep-volume", nil,
		"with --with-data: leave this `VOLUME` as it is; may be repeated")
	f.BoolVarP(&r.yes, "yes", "y", false, "with --with-data: do not ask before setting the later writes aside")
	f.BoolVar(&r.planOnly, "plan", false, "only show what would change")
	f.BoolVar(&r.wait.Wanted, "wait", false, "show each step until the project runs, or a release has failed")
	f.DurationVar(&r.wait.Timeout, "wait-timeout", waitTimeout, "maximum time for --wait")
	return c
}

func (r *rollback) run(ctx context.Context) error {
	api, err := r.Connect()
	if err != nil {
		return err
	}
	plan, err := r.send(ctx, api)
	if err != nil {
		return err
	}
	if err := r.PrintResult(plan, func(w io.Writer) { r.printPlan(w, plan) }); err != nil {
		return err
	}
	if !r.shown {
		r.printWarnings(plan)
	}
	if r.planOnly || !r.wait.Wanted {
		return nil
	}
	return awaitVersion(ctx, r.CLI, api, r.input.Name, plan, r.wait.Timeout)
}

// send returns the plan, which it carries out unless --plan is set.
func (r *rollback) send(ctx context.Context, api *client.Client) (plan *model.ProjectPlan, err error) {
	if r.planOnly {
		return api.PlanProjectRollback(ctx, r.input)
	}
	if r.withData {
		if err := r.confirmUndo(ctx, api); err != nil {
			return nil, err
		}
	}
	err = r.Consent.SendInterrupting(ctx, func(interrupts bool) error {
		r.input.InterruptMigration = interrupts
		plan, err = api.RollbackProject(ctx, r.input)
		return err
	})
	return plan, err
}

// printWarnings leaves the risks to the consent, which shows them when it asks.
func (r *rollback) printWarnings(plan *model.ProjectPlan) {
	consent.PrintWarnings(r.CLI, r.Consent.WithoutQuestions(warningsOf(plan), r.planOnly))
}

// warningsOf returns the warnings of a project, and of its apps that change.
func warningsOf(plan *model.ProjectPlan) []model.Warning {
	warnings := slices.Clone(plan.Warnings)
	for _, a := range plan.Apps {
		if a.Plan != nil && a.Action != model.ActionKeep {
			warnings = append(warnings, a.Plan.Warnings...)
		}
	}
	return warnings
}

func (r *rollback) printPlan(w io.Writer, plan *model.ProjectPlan) {
	if !plan.Changed {
		_, _ = fmt.Fprintf(w, "%s has the apps of version %d already\n", r.input.Name, plan.RollbackOf)
		return
	}
	verb := "returns"
	if r.planOnly || plan.Undo != nil && plan.Undo.Status == model.UndoPlanned {
		verb = "would return"
	}
	_, _ = fmt.Fprintf(w, "%s %s to version %d, as version %d\n", r.input.Name, verb, plan.RollbackOf, plan.Version)
	if r.shown {
		printKeptVolumes(w, plan.Undo)
		return
	}
	r.printApps(w, plan)
	if plan.Undo != nil {
		r.printUndo(w, plan.Undo)
	}
}

func (r *rollback) printApps(w io.Writer, plan *model.ProjectPlan) {
	plainNames := strings.NewReplacer("volumeFills", "files from bind mounts", "mountFiles", "mounted files")
	t := &output.Table{Paint: r.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("APP", "ACTION", "CHANGES")
	for _, a := range plan.Apps {
		var fields []string // a command or a label can contain the value of a variable
		if a.Action == model.ActionUpdate {
			for _, change := range a.Plan.Changes {
				if change.Field == "image" {
					fields = append(fields, "image "+change.From+" -> "+change.To)
				} else {
					fields = append(fields, plainNames.Replace(change.Field))
				}
			}
		}
		text := strings.Join(slices.Compact(fields), ", ") + "; " + a.Reason
		t.AddRow(a.Name, strings.ToLower(string(a.Action)), strings.Trim(text, "; "))
	}
	for _, j := range plan.Jobs {
		t.AddRow("job "+j.Name, strings.ToLower(string(j.Action)), "")
	}
	t.Print(w)
	for _, left := range plan.Volumes {
		_, _ = fmt.Fprintf(w, "The volume %s is kept.\n", left.Name)
	}
}

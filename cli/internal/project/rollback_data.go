package project

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/access"
	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// confirmUndo shows what a rollback with data sets aside, and asks. It binds the input to that plan.
func (r *rollback) confirmUndo(ctx context.Context, api *client.Client) error {
	plan, err := api.PlanProjectRollback(ctx, r.input)
	if err != nil {
		return err
	}
	for _, o := range plan.Undo.Volumes {
		if o.Undecided {
			return exit.UsageError("the volume %s needs a decision, because %s: add --restore-volume %[1]s or "+
				"--keep-volume %[1]s; nothing has changed", o.Name, o.Reason)
		}
	}
	r.input.Version = plan.Undo.Version
	r.input.WithData.BaseVersion = &plan.BaseVersion
	if r.yes {
		return nil
	}
	r.printPlan(r.Std.Err, plan)
	r.printWarnings(plan)
	r.shown = true
	question := fmt.Sprintf("Stop %s, and set aside what it has written since %s?", r.input.Name,
		output.FormatTime(plan.Undo.DataAt))
	if agreed, err := access.Confirm(ctx, r.CLI, question); agreed || err != nil {
		return err
	}
	return exit.UsageError("nothing has changed: to set these writes aside, add --yes")
}

// printUndo prints the effect of a rollback on volumes and secrets.
func (r *rollback) printUndo(w io.Writer, u *model.ProjectUndo) {
	t := &output.Table{Paint: r.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("VOLUME", "DATA", "NOTE")
	kept := "VOLUME"
	for _, o := range u.Volumes {
		switch {
		case o.Undecided:
			t.AddRow(o.Name, "undecided", o.Reason+": choose --restore-volume or --keep-volume")
		case !o.Restored:
			t.AddRow(o.Name, "stays", o.Reason)
		case o.KeptAs == "":
			t.AddRow(o.Name, "backup "+o.Backup, "")
		default:
			t.AddRow(o.Name, "backup "+o.Backup, "the present data is kept as "+o.KeptAs)
			kept = o.KeptAs
		}
	}
	_, _ = fmt.Fprintln(w)
	t.Print(w)
	_, _ = fmt.Fprintf(w, "\nWrites since %s (%s) are set aside. They stay in volumes named *.kept-* until you "+
		"remove these.\nTo get them: muster volume export %s DIRECTORY\n",
		output.FormatTime(u.DataAt), output.FormatSince(u.CreatedAt, &u.DataAt), kept)
	if len(u.ChangedSecrets) > 0 {
		_, _ = fmt.Fprintf(w, "Secrets have changed since: %s. Until the next deployment, the apps get the earlier "+
			"values.\n", strings.Join(u.ChangedSecrets, ", "))
	}
}

// printKeptVolumes prints the names that a plan does not have yet.
func printKeptVolumes(w io.Writer, u *model.ProjectUndo) {
	for _, o := range u.Volumes {
		if o.KeptAs != "" {
			_, _ = fmt.Fprintf(w, "The present data of %s is kept as %s.\n", o.Name, o.KeptAs)
		}
	}
}

// describeUndoPoints returns the versions to which a rollback with data can return; only the newest few.
func describeUndoPoints(p *model.AppliedProject) string {
	var texts []string
	for _, point := range p.UndoPoints {
		if point.Status == model.JobSucceeded && len(texts) < 5 {
			texts = append(texts, fmt.Sprintf("version %d at %s", point.Version, output.FormatOptionalTime(point.DataAt)))
		}
	}
	return strings.Join(texts, ", ")
}

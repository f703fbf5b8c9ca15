package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/model"
)

// destination is the value of --to: the number of a version, or the id of an undo point.
type destination struct {
	version *int
	point   *string
}

func (d destination) Type() string { return "string" }

func (d destination) String() string { return cmp.Or(*d.point, strconv.Itoa(*d.version)) }

func (d destination) Set(text string) error {
	*d.version, *d.point = 0, ""
	if strings.HasPrefix(text, "undo-") {
		*d.point = text
		return nil
	}
	number, err := flagvalue.ParseInteger(text)
	if err != nil {
		return errors.New("use a whole number, or the id of a backup such as undo-7")
	}
	*d.version = number
	return nil
}

// offerNewerPoint asks on a terminal whether the newest backup is meant, if the default is an older one. It returns the
// plan for the answer.
func (r *rollback) offerNewerPoint(
	ctx context.Context, api *client.Client, plan *model.ProjectPlan,
) (*model.ProjectPlan, error) {
	k := slices.IndexFunc(plan.Warnings, func(w model.Warning) bool { return w.Code == model.WarnLaterUndoPoint })
	hasChosen := r.yes || r.input.Version != 0 || r.decisions.Point != ""
	if k < 0 || hasChosen || !output.IsTerminal(r.Std.In) {
		return plan, nil
	}
	applied, err := projectdir.Applied(ctx, api, r.input.Name)
	if err != nil || applied == nil {
		return plan, err
	}
	for _, point := range applied.UndoPoints {
		if point.ID == "" || point.Status != model.JobSucceeded || point.Undone {
			continue
		}
		question := fmt.Sprintf("This returns to the data of %s; %s.\nUse the newest backup instead, of %s?",
			output.FormatTime(plan.Undo.DataAt), output.OneLine(plan.Warnings[k].Message),
			output.FormatOptionalTime(point.DataAt))
		if agreed, err := r.Confirm(ctx, question); !agreed || err != nil {
			return plan, err
		}
		r.decisions.Point = point.ID
		return api.PlanProjectRollback(ctx, r.input)
	}
	return plan, nil
}

// confirmUndo shows what a rollback with data sets aside, and asks. It binds the input to that plan.
func (r *rollback) confirmUndo(ctx context.Context, api *client.Client) error {
	plan, err := api.PlanProjectRollback(ctx, r.input)
	if err == nil {
		plan, err = r.offerNewerPoint(ctx, api, plan)
	}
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
	return consent.Require(ctx, r.CLI, question,
		exit.UsageError("nothing has changed: to set these writes aside, add --yes"))
}

// printUndo prints the effect of a rollback on volumes and secrets.
func (r *rollback) printUndo(w io.Writer, u *model.ProjectUndo) {
	t := &output.Table{Paint: r.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("VOLUME", "DATA", "NOTE")
	var kept []string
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
			kept = append(kept, o.KeptAs)
		}
	}
	_, _ = fmt.Fprintln(w)
	t.Print(w)
	_, _ = fmt.Fprintf(w, "\nWrites since %s (%s) are set aside. They stay in volumes named *.kept-* until you "+
		"remove these.\n", output.FormatTime(u.DataAt), output.FormatSince(u.CreatedAt, &u.DataAt))
	printKeptAdvice(w, r.input.Name, kept)
	if len(u.ChangedSecrets) > 0 {
		_, _ = fmt.Fprintf(w, "Secrets have changed since: %s. Until the next deployment, the apps get the earlier "+
			"values. The next deployment or rollback changes them back to the newer ones.\n",
			strings.Join(u.ChangedSecrets, ", "))
	}
}

// printKeptAdvice names all kept volumes, because a copy takes the others from backups that lack the later writes.
func printKeptAdvice(w io.Writer, project string, kept []string) {
	if len(kept) == 0 {
		kept = []string{"VOLUME"}
	}
	exported := "VOLUME"
	if len(kept) == 1 {
		exported = kept[0]
	}
	_, _ = fmt.Fprintf(w, "To get them: muster volume export %s DIRECTORY\n", exported)
	_, _ = fmt.Fprintf(w, "To open them: muster project copy %s NAME --kept %s\n",
		project, strings.Join(kept, " --kept "))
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
			text := fmt.Sprintf("version %d at %s", point.Version, output.FormatOptionalTime(point.DataAt))
			if point.ID != "" {
				text += " (" + point.ID + ")"
			}
			texts = append(texts, text)
		}
	}
	return strings.Join(texts, ", ")
}

package describe

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// RehearsalResultWords returns the result of a rehearsal as the verb of a sentence.
func RehearsalResultWords(o *model.Rehearsal) string {
	if o.Result == model.RehearsalInconclusive {
		return "could not tell"
	}
	return strings.ToLower(string(o.Result))
}

// RehearsalResult says in one line what a rehearsal has found, and what became of the original.
func RehearsalResult(o *model.Rehearsal) string {
	effect := o.Project + " was not updated"
	if o.Version > 0 {
		effect = fmt.Sprintf("it is version %d of %s", o.Version, o.Project)
	} else if o.NotApplied != "" {
		effect += ": " + o.NotApplied
	}
	return output.OneLine(fmt.Sprintf("rehearsal %s %s: %s; %s", o.ID, RehearsalResultWords(o), o.StatusReason, effect))
}

// PrintRehearsalChecks prints what a rehearsal has checked, and its times.
func PrintRehearsalChecks(w io.Writer, o *model.Rehearsal) {
	if len(o.Checks) == 0 {
		return
	}
	t := &output.Table{Whole: []int{0, 1}}
	t.AddRow("APP", "CHECK", "BEFORE", "AFTER")
	for _, c := range o.Checks {
		kind := strings.ReplaceAll(strings.ToLower(string(c.Kind)), "_", "-")
		t.AddRow(c.App, cmp.Or(c.Host, kind), c.Before, c.After)
	}
	t.Print(w)
	const unit = 100 * time.Millisecond
	times := fmt.Sprintf("copy %s, old version %s", o.CopyTime.Round(unit), o.ControlTime.Round(unit))
	if o.UpdateTime > 0 {
		times += fmt.Sprintf(", update %s", o.UpdateTime.Round(unit))
	}
	if o.MigrationTime > 0 {
		times += fmt.Sprintf(", of which migration %s", max(o.MigrationTime.Round(unit), unit))
	}
	_, _ = fmt.Fprintln(w, "times:", times)
}

// PrintRehearsalReport prints what has differed in a rehearsal, what it has not checked, and how to accept its
// differences.
func PrintRehearsalReport(w io.Writer, o *model.Rehearsal) {
	if o.Report == nil {
		return
	}
	for _, f := range o.Report.Findings {
		_, _ = fmt.Fprintf(w, "%-8s %s\n", strings.ToLower(string(f.Subject)), output.OneLine(f.Text))
	}
	if len(o.Report.NotChecked) > 0 {
		_, _ = fmt.Fprintln(w, "not checked:", output.OneLine(strings.Join(o.Report.NotChecked, ", ")))
	}
	if o.Report.Acceptable {
		_, _ = fmt.Fprintln(w, "if these differences are intended, repeat the update with --rehearse --accept", o.ID)
	}
}

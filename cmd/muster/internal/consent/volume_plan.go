package consent

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// PrintPlan prints a table with the volume of each path.
func PrintPlan(w io.Writer, volumes []model.PlannedVolume) {
	t := &output.Table{Whole: []int{0, 1, 2, 3}}
	t.AddRow("REPLICA", "PATH", "VOLUME", "DATA")
	for _, o := range volumes {
		t.AddRow(cmp.Or(o.Replica, "all"), o.Path, o.Volume, volumeUseText(o))
	}
	t.Print(w)
}

func volumeUseText(o model.PlannedVolume) string {
	switch {
	case o.Use == model.UseNew:
		return "new and empty"
	case o.Use == model.UseTemporary:
		return "temporary, deleted with each replica"
	case o.Use == model.UseShared:
		return "shared with " + cmp.Or(strings.Join(o.SharedWith, ", "), "all replicas")
	}
	return strings.ReplaceAll(strings.ToLower(string(o.Use)), "_", " ")
}

// PrintPlanOutcome prints on standard error what a change of an app does with its volumes.
func PrintPlanOutcome(cli *kit.CLI, d *client.Deployment) {
	warnings := d.Warnings
	if cli.Format == output.AsTable {
		warnings = WithoutRoutineWarnings(warnings)
		for _, o := range d.Volumes {
			text := strings.TrimSpace("volume "+o.Volume) + " at " + o.Path + ": " + volumeUseText(o)
			_, _ = fmt.Fprintf(cli.Std.Err, "  %s\n", output.OneLine(text))
		}
	}
	PrintWarnings(cli, warnings)
}

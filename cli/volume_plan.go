package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// printWarnings prints warnings on standard error.
func (a *app) printWarnings(warnings []model.Warning) {
	for _, w := range warnings {
		a.say("warning: %s", oneLine(w.Message))
		_, _ = fmt.Fprintf(a.std.Err, "  to avoid that, %s\n  if it is intended, %s\n",
			oneLine(w.Avoid), oneLine(w.Acknowledge))
	}
}

// printPlannedVolumes prints a table with the volume of each path.
func printPlannedVolumes(w io.Writer, volumes []model.PlannedVolume) {
	t := &table{whole: []int{0, 1, 2, 3}}
	t.add("REPLICA", "PATH", "VOLUME", "DATA")
	for _, o := range volumes {
		t.add(cmp.Or(o.Replica, "all"), o.Path, o.Volume, volumeUseText(o))
	}
	t.print(w)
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

// printVolumeOutcome prints on standard error what a change of an app does with its volumes.
func (a *app) printVolumeOutcome(d *client.Deployment) {
	if a.format == formatTable {
		for _, o := range d.Volumes {
			text := strings.TrimSpace("volume "+o.Volume) + " at " + o.Path + ": " + volumeUseText(o)
			_, _ = fmt.Fprintf(a.std.Err, "  %s\n", oneLine(text))
		}
	}
	a.printWarnings(d.Warnings)
}

// warnOfInstance prints the warnings about the volumes of a new instance.
func (a *app) warnOfInstance(
	ctx context.Context, api *client.Client, id model.InstanceID, mounts []model.VolumeMount,
) {
	if len(mounts) > 0 {
		warnings, _ := api.InstanceWarnings(ctx, id) // the launch has succeeded in any case
		a.printWarnings(warnings)
	}
}

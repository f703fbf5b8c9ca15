package describe

import (
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// AppListing describes the table of `muster app list`.
func AppListing(cli *kit.CLI) kit.Listing[client.App, model.AppFilter] {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2, 3}}
	t.AddRow("NAME", "STATUS", "READY", "RELEASE", "AGE", "REASON")
	return kit.Listing[client.App, model.AppFilter]{
		Table:  t,
		Widest: map[int]string{1: string(model.AppRemoving) + kit.GoneMark},
		AddRow: addApp,
		All:    (*client.Client).AllApps,
		Watch:  (*client.Client).WatchApps,
		Object: func(e client.Event) *client.App { return e.App },
	}
}

// addApp adds a row for an app; note is appended to its status.
func addApp(t *output.Table, o *client.App, note string) {
	t.AddRow(output.AppPath(o), output.AppState(o)+note, fmt.Sprintf("%d/%d", o.ReadyReplicas, o.Replicas),
		ReleaseText(o),
		phrase.Ago(time.Now(), o.CreatedAt), output.AppReason(o))
	t.ShowSeverity(o.Severity, 1)
}

// ReleaseText returns the release of an app, or the two of its rollout.
func ReleaseText(o *client.App) string {
	if o.CurrentRelease == o.TargetRelease || o.CurrentRelease == 0 {
		return output.FormatPositive(o.TargetRelease)
	}
	return fmt.Sprintf("%d -> %d", o.CurrentRelease, o.TargetRelease)
}

// RecoveredApp returns the status of an app after a recovery, as one line.
func RecoveredApp(a *client.App) string {
	text := fmt.Sprintf("%s is %s: %s", output.AppPath(a), a.Status, a.StatusReason)
	return output.OneLine(strings.TrimSuffix(text, ": "))
}

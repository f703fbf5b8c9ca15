package alert

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

func listCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List targets, open alerts and silences",
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).Alerting,
				func(w io.Writer, all *model.Alerting) {
					printTargets(cli, w, all.Targets)
					printAlerts(cli, w, all)
					printSilences(cli, w, all.Silences)
				})
		},
	}
}

func purposeText(t *model.AlertTarget) string {
	if t.HeartbeatEvery > 0 {
		return "a heartbeat every " + output.FormatDuration(t.HeartbeatEvery)
	}
	text := "alerts"
	if t.Project != "" {
		text += " of " + t.Project
	}
	return withLabels(text, t.Labels) + " after " + output.FormatDuration(t.After)
}

func withLabels(text string, labels model.Map) string {
	if len(labels) == 0 {
		return text
	}
	return text + " with " + output.FormatPairs(labels)
}

func describeSilenced(s *model.AlertSilence) string {
	return withLabels(cmp.Or(s.Subject, everything), s.Labels)
}

func printTargets(cli *kit.CLI, w io.Writer, targets []*model.AlertTarget) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 3, 4}}
	t.AddRow("TARGET", "SERVICE", "GETS", "WAITING", "DELIVERED", "PROBLEM")
	for _, o := range targets {
		t.AddRow(o.Name, o.Service, purposeText(o), strconv.Itoa(o.Waiting), output.FormatOptionalTime(o.DeliveredAt),
			o.Problem)
	}
	t.Print(w)
	if len(targets) == 0 {
		cli.Notify("add a target with muster alert add NAME URL")
	}
}

func printAlerts(cli *kit.CLI, w io.Writer, all *model.Alerting) {
	if all.AlertCount == 0 {
		return
	}
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2, 3}}
	t.AddRow("ALERT", "SEVERITY", "STATE", "AGE", "TARGETS", "SUMMARY")
	for _, a := range all.Alerts {
		t.AddRow(a.Subject, string(a.Severity), stateText(a), phrase.Ago(time.Now(), a.Since),
			strings.Join(a.Targets, ","), a.Summary)
	}
	_, _ = fmt.Fprintln(w)
	t.Print(w)
	if more := all.AlertCount - len(all.Alerts); more > 0 {
		_, _ = fmt.Fprintln(w, "and", more, "more")
	}
}

func stateText(a *model.Alert) string {
	switch {
	case a.Over:
		return "ENDING"
	case a.Silenced:
		return "SILENCED"
	case len(a.Targets) == 0:
		return "PENDING"
	}
	return "OPEN"
}

func printSilences(cli *kit.CLI, w io.Writer, silences []*model.AlertSilence) {
	if len(silences) == 0 {
		return
	}
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("SILENCED", "UNTIL", "REASON")
	for _, s := range silences {
		t.AddRow(describeSilenced(s), output.FormatTime(s.Until), s.Reason)
	}
	_, _ = fmt.Fprintln(w)
	t.Print(w)
}

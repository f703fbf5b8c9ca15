package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const clusterHealthLong = `Show the health of the cluster: its worst problem, the number of nodes and instances in
each status, conditions that need attention, and partition protection (the brake). That stops
pruning while so many nodes are silent that the cause is probably the network or the
server.

The severity is that of the worst problem of any node, instance, service or app. The exit
code is 8 if the severity is WARNING or CRITICAL.`

// Command returns `muster cluster`.
func Command(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("cluster", "Health and settings of the cluster",
		clusterHealthCommand(cli), forwardingCommand(cli))
}

func clusterHealthCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "health",
		Short: "Show the health of the cluster",
		Long:  clusterHealthLong,
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE:  func(c *cobra.Command, _ []string) error { return showHealth(c.Context(), cli) },
	}
}

func showHealth(ctx context.Context, cli *kit.CLI) error {
	c, err := cli.Connect()
	if err != nil {
		return err
	}
	h, err := c.ClusterHealth(ctx)
	if err != nil {
		return err
	}
	known := &clusterHealth{ClusterHealth: h}
	if known.LastBackup, err = c.LastBackup(ctx); err != nil {
		return err
	}
	if known.appHealth, err = readAppHealth(ctx, c); err != nil {
		return err
	}
	// A key with a limited scope may read neither of these.
	known.Servers, _ = c.Servers(ctx)
	if f, err := c.Forwarding(ctx); err == nil {
		known.Notice = f.Notice
	}
	if err := cli.PrintResult(known, func(w io.Writer) { printHealth(cli, w, known) }); err != nil {
		return err
	}
	if h.Severity.IsProblem() {
		return exit.Status(exit.Degraded)
	}
	return nil
}

// clusterHealth is the output of muster cluster health.
type clusterHealth struct {
	*client.ClusterHealth
	LastBackup *model.Backup   `json:"lastBackup"`
	Servers    []*model.Server `json:"servers,omitempty"`
	Notice     string          `json:"notice,omitempty"`
	appHealth
}

// serversText names the servers with their states, or returns "" for a single one.
func serversText(all []*model.Server) string {
	var parts []string
	for _, s := range all {
		if parts = append(parts, s.Name+" "+string(s.Status)); s.Role == model.ServerLeader {
			parts[len(parts)-1] += " (leader)"
		}
	}
	if len(parts) < 2 {
		return ""
	}
	return strings.Join(parts, ", ")
}

// backupText returns the age of the last backup.
func backupText(now time.Time, b *model.Backup) string {
	if b == nil {
		return "none: see muster backup create"
	}
	return phrase.Ago(now, b.At) + " ago, at revision " + strconv.FormatInt(b.Revision, 10) + ", by " + b.Target
}

func printHealth(cli *kit.CLI, w io.Writer, h *clusterHealth) {
	now := time.Now()
	shown := []string{"severity", cmp.Or(output.Trouble(h.Severity, h.Reason), string(h.Severity))}
	if text := problemsText(h.ClusterHealth); text != "" {
		shown = append(shown, "problems", text)
	}
	if text := serversText(h.Servers); text != "" {
		shown = append(shown, "servers", text)
	}
	if len(h.Apps) > 0 {
		shown = append(shown, "apps", tally(h.Apps))
	}
	shown = append(
		shown,
		"nodes", tally(h.Nodes), "instances", tally(h.Instances),
		"brake", brakeText(now, &h.Brake), "revision", strconv.FormatInt(h.Revision, 10),
		"last backup", backupText(now, h.LastBackup),
	)
	if h.Notice != "" {
		shown = append(shown, "notice", h.Notice)
	}
	output.PrintFields(w, cli.Painter(), shown...)
	if len(h.Conditions) > 0 {
		_, _ = fmt.Fprintln(w)
		t := &output.Table{Paint: cli.Painter()}
		t.AddRow("CONDITION", "SINCE", "ENDS", "REASON")
		for _, c := range h.Conditions {
			t.AddRow(string(c.Name), output.FormatSince(now, &c.Since), output.FormatUntil(now, c.Until), c.Reason)
		}
		t.Print(w)
	}
	describe.PrintConditions(cli, w, h.NodeConditions)
	printAppProblems(cli, w, h.AppProblems)
	if len(h.Problems) > 0 {
		printProblems(cli, w, h.ClusterHealth)
	}
}

// tally lists the number of objects in each status.
func tally(counts []client.StatusCount) string {
	if len(counts) == 0 {
		return "none"
	}
	parts := make([]string, len(counts))
	for k, c := range counts {
		parts[k] = fmt.Sprintf("%d %s", c.Count, c.Status)
	}
	return strings.Join(parts, ", ")
}

// brakeText describes the brake in one line. While it holds, the reason is printed with the conditions.
func brakeText(now time.Time, b *client.Brake) string {
	text := string(b.State)
	if b.State != model.Holds {
		return text + ": " + b.Reason
	}
	if b.Since != nil {
		text += ", since " + output.FormatSince(now, b.Since)
	}
	if b.ReleasesAt != nil {
		text += ", releases itself " + output.FormatUntil(now, b.ReleasesAt)
	}
	return text
}

// problemsText counts the problems.
func problemsText(h *client.ClusterHealth) string {
	if h.ProblemCount == 0 || len(h.Problems) == 0 {
		return ""
	}
	return fmt.Sprintf("%d, the worst is %s; see muster why", h.ProblemCount, h.Problems[0].Severity)
}

func printProblems(cli *kit.CLI, w io.Writer, h *client.ClusterHealth) {
	_, _ = fmt.Fprintln(w)
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("SEVERITY", "CODE", "SINCE", "PROBLEM")
	for _, p := range h.Problems {
		t.AddRow(p.Status(), p.Code, output.FormatSince(time.Now(), &p.Since), p.Summary)
	}
	t.Print(w)
	if more := h.ProblemCount - len(h.Problems); more > 0 {
		_, _ = fmt.Fprintln(w, "and "+phrase.Counted(more, "further problem"))
	}
}

package cli

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const clusterHealthLong = `Show the health of the cluster: why it is DEGRADED, the number of nodes and instances in
each status, conditions that need attention, and the state of the brake. The brake stops
pruning while so many nodes are silent that the cause is probably the network or the
server.

The exit code is 0 when the cluster is HEALTHY and 8 when it is DEGRADED.`

func (a *app) clusterCommand() *cobra.Command {
	return group("cluster", "Health of the cluster", a.clusterHealthCommand())
}

func (a *app) clusterHealthCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "health",
		Short: "Show the health of the cluster",
		Long:  clusterHealthLong,
		Args:  exactly(0, "no arguments"),
		RunE:  func(c *cobra.Command, _ []string) error { return a.clusterHealth(c.Context()) },
	}
}

func (a *app) clusterHealth(ctx context.Context) error {
	c, err := a.connect()
	if err != nil {
		return err
	}
	h, err := c.ClusterHealth(ctx)
	if err != nil {
		return err
	}
	last, err := c.LastBackup(ctx)
	if err != nil {
		last = nil // older servers don't report backups
	}
	servers, _ := c.Servers(ctx) // older servers list none
	known := &clusterHealth{h, last, servers}
	if err := a.write(known, func(w io.Writer) { a.printHealth(w, known) }); err != nil {
		return err
	}
	if h.Status != model.ClusterHealthy {
		return exitStatus(exitDegraded)
	}
	return nil
}

// clusterHealth is the output of muster cluster health.
type clusterHealth struct {
	*client.ClusterHealth
	LastBackup *model.Backup   `json:"lastBackup"`
	Servers    []*model.Server `json:"servers,omitempty"`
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
	return ago(now, b.At) + " ago, at revision " + strconv.FormatInt(b.Revision, 10) + ", by " + b.Target
}

func (a *app) printHealth(w io.Writer, h *clusterHealth) {
	now := time.Now()
	shown := []string{"status", string(h.Status)}
	for _, r := range h.DegradedBecause {
		shown = append(shown, "because", degradedText(r))
	}
	if text := serversText(h.Servers); text != "" {
		shown = append(shown, "servers", text)
	}
	shown = append(
		shown,
		"nodes", tally(h.Nodes), "instances", tally(h.Instances),
		"brake", brakeText(now, &h.Brake), "revision", strconv.FormatInt(h.Revision, 10),
		"last backup", backupText(now, h.LastBackup),
	)
	fields(w, a.painter(), shown...)
	if len(h.Conditions) > 0 {
		_, _ = fmt.Fprintln(w)
		t := &table{paint: a.painter()}
		t.add("CONDITION", "SINCE", "ENDS", "REASON")
		for _, c := range h.Conditions {
			t.add(string(c.Name), since(now, &c.Since), until(now, c.Until), c.Reason)
		}
		t.print(w)
	}
	a.printNodeConditions(w, h.NodeConditions)
}

// degradedText returns a reason with the command that explains its first object.
func degradedText(r model.DegradedReason) string {
	if len(r.Objects) == 0 {
		return r.Message
	}
	return r.Message + "; see muster why " + r.Objects[0]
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
		text += ", since " + since(now, b.Since)
	}
	if b.ReleasesAt != nil {
		text += ", releases itself " + until(now, b.ReleasesAt)
	}
	return text
}

// until returns the time left until t, or an empty string if t is nil.
func until(now time.Time, t *time.Time) string {
	switch {
	case t == nil:
		return ""
	case !t.After(now):
		return "now"
	}
	return "in " + ago(*t, now)
}

// evidence lists what the server observed of an unhealthy object. The reason is included only if it differs from the
// status reason.
func evidence(e *client.Evidence, reason string) []string {
	if e == nil {
		return nil
	}
	out := []string{"last beat", moment(e.LastBeat)}
	if e.Reason != reason {
		out = append([]string{"unhealthy because", e.Reason}, out...)
	}
	if e.Silence != nil {
		out = append(out, "silence", e.Silence.Round(100*time.Millisecond).String())
	}
	out = append(out, "missed beats", number(e.MissedBeats))
	if e.ClockSkew != nil {
		out = append(out, "clock skew", skew(*e.ClockSkew))
	}
	return out
}

// skew describes the difference between a node's clock and the server's.
func skew(d time.Duration) string {
	if d < 0 {
		return (-d).Round(time.Millisecond).String() + " behind the server's"
	}
	return d.Round(time.Millisecond).String() + " ahead of the server's"
}

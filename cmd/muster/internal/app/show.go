package app

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

func appListCommand(cli *kit.CLI) *cobra.Command {
	project, watch := "", false
	c := &cobra.Command{
		Use: "list", Short: "List apps", Long: "List apps, oldest first." + kit.WatchHelp,
		Args: kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			filter := &model.AppFilter{Project: flagvalue.NilIfEmpty(project)}
			return describe.AppListing(cli).Print(c.Context(), cli, filter, watch)
		},
	}
	c.Flags().StringVar(&project, "project", "", "list only the apps of this `PROJECT`")
	kit.DeclareWatchFlag(c.Flags(), &watch)
	return c
}

// appDetails is an app with its releases and replicas.
type appDetails struct {
	App      *client.App         `json:"app"`
	Releases []*client.Release   `json:"releases"`
	Services []*client.Service   `json:"services"`
	Backups  *client.AppBackups  `json:"backups"`
	Alerts   model.AlertSettings `json:"alertSettings,omitzero"`
	Hosts    describe.HostList   `json:"hosts,omitempty"`
	Requests model.RequestStats  `json:"requests,omitzero"`
}

func readApp(api *client.Client, ctx context.Context, id model.AppID) (d appDetails, err error) {
	if d.App, err = api.App(ctx, id); err != nil {
		return d, err
	}
	if d.Releases, err = api.AppReleases(ctx, d.App.ID); err != nil {
		return d, err
	}
	if d.Backups, err = api.AppBackups(ctx, d.App.ID); err != nil {
		return d, err
	}
	if d.Alerts, err = api.AppAlertSettings(ctx, d.App.ID); err != nil {
		return d, err
	}
	if d.Hosts, d.Requests, err = api.AppTraffic(ctx, d.App.ID); err != nil {
		return d, err
	}
	d.Services, err = api.AppServices(ctx, d.App.ID)
	return d, err
}

// shownRelease returns the target of an app, or its last release if it has none.
func shownRelease(o *client.App, releases []*client.Release) *client.Release {
	number := cmp.Or(o.TargetRelease, o.LatestRelease)
	if i := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == number }); i >= 0 {
		return releases[i]
	}
	return nil
}

func appShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "show APP", Short: "Show an app with its settings and replicas", Args: kit.ExactArgs(1, kit.AppArgument),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, readApp, model.AppID(args[0]),
				func(w io.Writer, d appDetails) { printApp(cli, w, d) })
		},
	}
}

func printApp(cli *kit.CLI, w io.Writer, d appDetails) {
	o := d.App
	shown := []string{
		"id", string(o.ID), "name", o.Name, "project", o.Project, "status", output.AppState(o),
		"reason", output.AppReason(o),
		"full name", o.DomainName, "stable address", o.Address,
		"replicas", fmt.Sprintf("%d of %d ready", o.ReadyReplicas, o.Replicas), "release", describe.ReleaseText(o),
		"rollout", fmt.Sprintf("surge %d, unavailable %d, deadline %s",
			o.Rollout.Surge, o.Rollout.Unavailable, output.FormatDuration(o.Rollout.Deadline)),
	}
	if len(d.Hosts) > 0 {
		shown = append(shown, "requests", describe.Requests(d.Requests))
	}
	if r := shownRelease(o, d.Releases); r != nil {
		shown = append(shown, releaseFields(r)...)
	}
	shown = append(shown, alertFields(d.Alerts)...)
	records := make([]*model.VolumeRecord, len(d.Backups.VolumeRecords))
	for k := range records {
		records[k] = &d.Backups.VolumeRecords[k]
	}
	if p := &d.Backups.BackupPolicy; len(records) > 0 || p.Every > 0 {
		shown = append(shown, "backups", policyText(p),
			"before backup", output.QuoteCommand(p.Before), "after backup", output.QuoteCommand(p.After))
	}
	output.PrintFields(w, cli.Painter(), append(shown, "created", o.CreatedAt.Format(time.RFC3339))...)
	if len(d.Hosts) > 0 {
		_, _ = fmt.Fprintln(w)
		describe.PrintHosts(cli, w, d.Hosts)
	}
	if len(d.Services) > 0 {
		_, _ = fmt.Fprintln(w)
		printReplicas(cli, w, d.Services)
	}
	if len(records) > 0 {
		_, _ = fmt.Fprintln(w)
		describe.PrintVolumeRecords(w, records)
	}
	if len(d.Releases) > 0 && d.Releases[0].Status == model.ReleaseFailed {
		printFailure(w, d.Releases[0])
	}
}

func policyText(p *model.BackupPolicy) string {
	if p.Every == 0 {
		return "not scheduled, so the data is lost with its node; see --backup-every of muster deploy"
	}
	text := fmt.Sprintf("every %s; keeps the newest %d, and one for each of %d days",
		output.FormatDuration(p.Every), p.Keep, p.KeepDays)
	if p.VerifyEvery > 0 {
		text += "; verified every " + output.FormatDuration(p.VerifyEvery)
	}
	return text
}

// placementText returns the rules for the places of a release's replicas, apart from its node and selector.
func placementText(r *client.Release) string {
	var rules []string
	if r.Exclusive {
		rules = append(rules, "exclusive")
	}
	if r.OnePerNode {
		rules = append(rules, "one per node")
	}
	return strings.Join(rules, ", ")
}

// releaseFields returns the names and values of a release's settings.
func releaseFields(r *client.Release) []string {
	s := &r.Spec
	checks, volumes := make([]string, len(s.Checks)), make([]string, len(s.Volumes))
	for i, c := range s.Checks {
		checks[i] = phrase.Check(c, s.Port) + " every " + output.FormatDuration(c.Interval)
	}
	for i, m := range s.Volumes {
		m.Shared = slices.Contains(r.SharedVolumes, m.Name)
		volumes[i] = m.FlagValue()
	}
	ports := slices.Clone(s.Ports)
	for i, m := range ports {
		m.Public = true
		ports[i].Public = slices.Contains(r.PublicPorts, m)
	}
	return append([]string{
		"image", s.Image, "image digest", r.ImageDigest, "files from", s.DeployURL,
		"command", output.QuoteCommand(s.Command),
		"before deploy", output.QuoteCommand(r.BeforeDeploy), "environment", strings.Join(r.EnvNames, ", "),
		"user", s.User, "directory", s.Dir,
		"size", sizeText(s.CPULimit, s.MemLimitMB),
		"reserves", sizeText(r.Reservation.CPUPercent, r.Reservation.MemoryMB),
		"disk MiB", output.FormatPositive(s.DiskLimitMB),
		"volumes", strings.Join(volumes, ", "), "temporary", strings.Join(r.TemporaryVolumes, ", "),
		"capabilities", strings.Join(s.Capabilities, ", "),
		"labels", output.FormatPairs(*cmp.Or(s.Labels, &model.Map{})), "node", *cmp.Or(s.NodeID, new("")),
		"node selector", output.FormatPairs(*cmp.Or(s.NodeSelector, &model.Map{})), "placement", placementText(r),
		"port", output.FormatPositive(s.Port), "publish", spec.FormatPorts(ports),
		"checks", strings.Join(checks, ", "),
		"restart", describe.Restart(&client.Service{Restart: s.Restart}),
		"registers", describe.Registrations(s.RegisterWhenStable),
		"stable after", output.FormatDuration(s.StableFor), "drains for", output.FormatDuration(s.DrainFor),
	}, spec.FormatRuntime(s.Runtime)...)
}

func printReplicas(cli *kit.CLI, w io.Writer, services []*client.Service) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2, 3, 4, 6}}
	t.AddRow("REPLICA", "ID", "RELEASE", "STATUS", "HEALTH", "NODE", "ADDRESS", "FEED", "AGE", "REASON")
	for _, s := range services {
		t.AddRow(s.Name, string(s.ID), strconv.Itoa(s.Replica.Release), string(s.Status), string(s.Health),
			describe.NodeOf(s),
			describe.PublishedAddress(cli, s), describe.FeedState(s), phrase.Ago(time.Now(), s.CreatedAt),
			cmp.Or(describe.ReasonOf(s), describe.WhyUnpublished(s)))
	}
	t.Print(w)
}

// printFailure prints why a release has failed.
func printFailure(w io.Writer, r *client.Release) {
	_, _ = fmt.Fprintf(w, "\nrelease %d has failed: %s\n", r.Number, output.OneLine(r.StatusReason))
	printOutput(w, r)
}

// printOutput prints what the replica of a failed release has said last.
func printOutput(w io.Writer, r *client.Release) {
	for line := range strings.Lines(r.Output) {
		_, _ = fmt.Fprintf(w, "  | %s\n", output.ReplaceControls(strings.TrimRight(line, "\r\n"), "\t"))
	}
}

func appHistoryCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "history APP", Short: "List the releases of an app", Args: kit.ExactArgs(1, kit.AppArgument),
		Long: "List the last 10 releases of an app, newest first. With -o yaml, it shows all their settings, " +
			"without the\nvalues of environment variables.",
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).AppReleases, model.AppID(args[0]),
				func(w io.Writer, releases []*client.Release) { printHistory(cli, w, releases) })
		},
	}
}

func printHistory(cli *kit.CLI, w io.Writer, releases []*client.Release) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("RELEASE", "STATUS", "IMAGE", "DIGEST", "AGE", "BY", "REASON")
	for _, r := range releases {
		reason := r.StatusReason
		if r.RestartOf != 0 {
			reason = strings.TrimSuffix(fmt.Sprintf("a restart of release %d; %s", r.RestartOf, reason), "; ")
		}
		t.AddRow(strconv.Itoa(r.Number), string(r.Status), r.Spec.Image,
			output.Truncate(strings.TrimPrefix(r.ImageDigest, "sha256:"), 12), phrase.Ago(time.Now(), r.CreatedAt),
			r.Actor, reason)
	}
	t.Print(w)
	failed := func(r *client.Release) bool { return r.Status == model.ReleaseFailed }
	if i := slices.IndexFunc(releases, failed); i >= 0 {
		printFailure(w, releases[i])
	}
}

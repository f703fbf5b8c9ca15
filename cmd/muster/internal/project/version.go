package project

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

func historyCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "history PROJECT",
		Short: "List the versions of a project, newest first",
		Args:  kit.ExactArgs(1, "the name of a project"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			all, err := api.ProjectVersions(c.Context(), args[0])
			if err != nil {
				return err
			}
			if len(all) == 0 {
				cli.Notify("%s has no versions: muster up creates them, and muster down deletes them", args[0])
			}
			return cli.PrintResult(all, func(w io.Writer) { printVersions(cli, w, all) })
		}),
	}
}

func printVersions(cli *kit.CLI, w io.Writer, all []model.ProjectVersion) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2}}
	titles := []string{"VERSION", "RAN", "CREATED", "BY", "CHANGES"}
	if slices.ContainsFunc(all, func(version model.ProjectVersion) bool { return version.Commit != nil }) {
		titles = append(titles, "COMMIT")
	}
	t.AddRow(titles...)
	for k, version := range all {
		ran, changes := describeRun(version), output.FormatCount(len(version.Apps), "app")
		if version.RollbackOf > 0 {
			changes = fmt.Sprint("rollback to version ", version.RollbackOf)
		} else if k+1 < len(all) {
			changes = compareVersions(all[k+1].Apps, version.Apps)
		}
		cells := []string{
			strconv.Itoa(version.Number), ran, output.FormatTime(version.CreatedAt), version.Actor, changes,
			describeCommit(version),
		}
		t.AddRow(cells[:len(titles)]...)
	}
	t.Print(w)
}

// describeRun says whether all apps of a version ran, unless its front pages fail or are still being checked.
func describeRun(version model.ProjectVersion) string {
	switch {
	case version.Verdict.Is(model.VersionBroken):
		return "broken"
	case !version.Completed:
		return "no"
	case version.Verdict.Is(model.VersionPending):
		return "checking"
	}
	return "yes"
}

// describeCommit also names the Compose files that the commit lacks.
func describeCommit(version model.ProjectVersion) string {
	c := version.Commit
	if c == nil {
		return ""
	}
	tree := "clean"
	if c.Clean == nil {
		tree = "not checked"
	} else if !*c.Clean {
		tree = "modified"
	}
	for _, f := range cmp.Or(version.Origin, &model.Origin{}).Inputs {
		if f.Kind == model.InputCompose && !f.Tracked {
			tree += ", with " + f.Name
		}
	}
	return fmt.Sprintf("%.7s (%s) %s", c.Hash, tree, c.Subject)
}

// compareVersions marks the apps that were added (+), changed (~) and removed (-).
func compareVersions(before, after []model.VersionApp) string {
	find := func(apps []model.VersionApp, name string) int {
		return slices.IndexFunc(apps, func(a model.VersionApp) bool { return a.Name == name })
	}
	var marked []string
	for _, a := range after {
		if k := find(before, a.Name); k < 0 {
			marked = append(marked, "+"+a.Name)
		} else if before[k].Release != a.Release || before[k].Replicas != a.Replicas {
			marked = append(marked, "~"+a.Name)
		}
	}
	for _, a := range before {
		if find(after, a.Name) < 0 {
			marked = append(marked, "-"+a.Name)
		}
	}
	if len(marked) == 0 {
		return "settings that replace no replica"
	}
	return strings.Join(marked, " ")
}

func describeApplied(name string, p *model.AppliedProject) string {
	text := fmt.Sprintf("version %d of %s is %s: %s", p.Version, name, p.Status, p.StatusReason)
	return strings.TrimSuffix(text, ": ")
}

// printApplied prints the status of a project that muster up has deployed, and what each app waits for.
func printApplied(ctx context.Context, cli *kit.CLI, api *client.Client, w io.Writer, p *client.Project) {
	printDetail := func(label, text string) {
		if text != "" {
			_, _ = fmt.Fprintln(w, output.OneLine("  "+label+": "+text))
		}
	}
	_, _ = fmt.Fprintln(w, output.OneLine(describeApplied(p.Name, p.Applied)))
	printDetail("source", p.Applied.Source)
	printDetail("volumes", strings.Join(p.Applied.Volumes, ", "))
	for _, b := range p.Applied.Binds {
		printDetail("volume for "+b.Source, b.Volume)
		if b.Kind == model.BindInPlace {
			printDetail("in place, without backups", b.Source)
		}
	}
	printDetail("undo points", describeUndoPoints(p.Applied))
	for _, line := range output.DescribeStartBackup(p.Applied.StartBackup) {
		_, _ = fmt.Fprintln(w, output.OneLine("  "+line))
	}
	if u := p.Applied.Undo; u != nil && u.EndedAt != nil {
		printDetail("rollback with data", fmt.Sprintf("%s; %s", u.Status, u.StatusReason))
	}
	if describe.ProjectHasFailed(p.Applied) && p.Applied.FormerVersion > 0 {
		printDetail("do", output.RollbackAdvice(p.Name, p.Applied, describe.Outage(ctx, api, p.Name)))
	}
	_, _ = fmt.Fprintln(w)
	if len(p.Apps) == 0 {
		return
	}
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("APP", "STATE", "AFTER", "REASON")
	for _, a := range p.Apps {
		after := []string{"(not from the file)"}
		if a.Member != nil {
			after = nil
			for _, d := range a.Member.DependsOn {
				after = append(after, d.App)
			}
		}
		t.AddRow(a.Name, a.State, strings.Join(after, ", "), a.StatusReason)
	}
	t.Print(w)
	_, _ = fmt.Fprintln(w)
}

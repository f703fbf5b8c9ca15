package project

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/app"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/volume"
	"github.com/muster-cloud/muster/model"
)

const backupLong = `Back up all volumes of a project, with the commands that its apps run before and after a
backup. The apps on a node are paused together, so that their volumes are consistent.
Apps with --backup-pause 0s are backed up separately.`

const recoverLong = `Start the project's replicas of a lost node on another one, with the newest backups of
their volumes, and wait until they run. What was written after those backups is missing.
Apps that share volumes get the same node. The rest is as for muster app recover.`

// recoverPatience limits the wait for an app after its volumes were restored.
const recoverPatience = 30 * time.Minute

func backupCommand(cli *kit.CLI) *cobra.Command {
	var detach bool
	c := &cobra.Command{
		Use:         "backup PROJECT",
		Short:       "Back up all volumes of a project together",
		Long:        backupLong,
		Args:        kit.ExactArgs(1, "the name of a project"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			backup, err := api.BackUpProject(c.Context(), args[0])
			if err != nil {
				return err
			}
			volume.PrintWarnings(cli, backup.Warnings)
			if !detach {
				err = awaitJobs(c.Context(), cli, api, backup.Jobs)
			}
			out := map[string]any{"jobs": volume.WithTextDurations(backup.Jobs), "warnings": backup.Warnings}
			return errors.Join(err,
				cli.PrintResult(out, func(w io.Writer) { printJobs(c.Context(), w, api, backup.Jobs) }))
		}),
	}
	volume.DeclareDetachFlag(c, &detach)
	return c
}

// awaitJobs replaces each job by its last known state.
func awaitJobs(ctx context.Context, cli *kit.CLI, api *client.Client, jobs []model.VolumeJob) (failure error) {
	for k := range jobs {
		j, err := volume.AwaitJob(ctx, cli, api, &jobs[k])
		if !j.Ended() {
			return err
		}
		jobs[k] = *j
		failure = errors.Join(failure, err)
	}
	return failure
}

func printJobs(ctx context.Context, w io.Writer, api *client.Client, jobs []model.VolumeJob) {
	for _, j := range jobs {
		if j.Ended() {
			volume.PrintJobOutcome(ctx, w, api, &j)
		} else {
			_, _ = fmt.Fprintf(w, "%s on %s: %s\n", j.ID, j.Node, output.OneLine(j.StatusReason))
		}
	}
}

func recoverCommand(cli *kit.CLI) *cobra.Command {
	var in model.RecoverProjectInput
	var node string
	var detach bool
	c := &cobra.Command{
		Use:         "recover PROJECT",
		Short:       "Start the apps of a lost node elsewhere, from their backups",
		Long:        recoverLong,
		Args:        kit.ExactArgs(1, "the name of a project"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in.Name = args[0]
			in.NodeID = flagvalue.NilIfEmpty(node)
			return recoverProject(c.Context(), cli, in, detach)
		},
	}
	c.Flags().Var(flagvalue.NonEmpty(&in.Backup), "backup",
		"`ID` of a backup of one volume; the others get their newest backup that is not later")
	c.Flags().StringVar(&node, "node", "", "`NODE` for the volumes, by id or uid; if unset, any that fits")
	c.Flags().BoolVar(&in.AllowEmpty, "allow-empty", false, "let volumes that have no backup start empty")
	volume.DeclareDetachFlag(c, &detach)
	cli.Consent.DeclareRecovery(c.Flags())
	return c
}

func recoverProject(ctx context.Context, cli *kit.CLI, in model.RecoverProjectInput, detach bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	var recovery *client.ProjectRecovery
	err = cli.Consent.SendRecovery(ctx, func(evenIfServing bool) (err error) {
		in.EvenIfServing = evenIfServing
		recovery, err = api.RecoverProject(ctx, in)
		return err
	})
	if err != nil {
		return err
	}
	volume.PrintWarnings(cli, recovery.Warnings)
	if !detach {
		err = AwaitRecovery(ctx, cli, api, in.Name, recovery)
	}
	out := map[string]any{
		"apps": recovery.Apps, "jobs": volume.WithTextDurations(recovery.Jobs), "warnings": recovery.Warnings,
	}
	return errors.Join(err, cli.PrintResult(out, func(w io.Writer) {
		printJobs(ctx, w, api, recovery.Jobs)
		for _, a := range recovery.Apps {
			_, _ = fmt.Fprintln(w, recoveryText(&a))
		}
	}))
}

// AwaitRecovery waits for the jobs, migrations and apps of a project's recovery, and replaces each job and app by its
// last known state.
func AwaitRecovery(
	ctx context.Context, cli *kit.CLI, api *client.Client, name string, r *client.ProjectRecovery,
) error {
	if err := awaitJobs(ctx, cli, api, r.Jobs); err != nil {
		return err
	}
	if err := app.AwaitMigrations(ctx, cli, api, name, r.Jobs); err != nil {
		return err
	}
	return awaitRecoveredApps(ctx, cli, api, r.Apps)
}

func awaitRecoveredApps(ctx context.Context, cli *kit.CLI, api *client.Client, apps []client.App) error {
	for k := range apps {
		current, err := api.App(ctx, apps[k].ID)
		if err != nil {
			return err
		}
		wait, last := app.Wait{API: api, App: current}, recoveryText(current)
		err = wait.Run(ctx, recoverPatience, func(a *client.App) {
			if text := recoveryText(a); text != last && a.StatusReason != "" {
				cli.Notify("%s", text)
				last = text
			}
		})
		apps[k] = *wait.App
		if err != nil {
			return err
		}
	}
	return nil
}

func recoveryText(a *client.App) string {
	text := fmt.Sprintf("%s is %s: %s", output.AppPath(a), a.Status, a.StatusReason)
	return output.OneLine(strings.TrimSuffix(text, ": "))
}

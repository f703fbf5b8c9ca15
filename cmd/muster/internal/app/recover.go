package app

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/volume"
	"github.com/muster-cloud/muster/model"
)

const appRecoverLong = `Start the replicas of a lost node on other nodes, with the newest backups of their
volumes, and wait until they run. What was written after those backups is missing. This
also recovers an app whose volume is missing because its disk is lost.

If the lost node returns, its replicas are stopped. Its volumes are renamed and kept, so
that you can copy newer data from them. If it boots and reaches no server, it runs its old
replicas until it does, unless the app is exclusive.`

// recoverPatience limits the wait for the replicas after their volumes were restored.
const recoverPatience = 30 * time.Minute

func appRecoverCommand(cli *kit.CLI) *cobra.Command {
	var in model.RecoverAppInput
	var node string
	var detach bool
	c := &cobra.Command{
		Use: "recover APP", Short: "Start the app of a lost node elsewhere, from its backups", Long: appRecoverLong,
		Args: kit.ExactArgs(1, kit.AppArgument),
		RunE: func(c *cobra.Command, args []string) error {
			in.ID, in.NodeID = model.AppID(args[0]), flagvalue.NilIfEmpty(node)
			return recoverApp(c.Context(), cli, in, detach)
		},
	}
	c.Flags().Var(flagvalue.NonEmpty(&in.Backup), "backup",
		"`ID` of a backup, which also selects those made together with it; if unset, the newest")
	c.Flags().StringVar(&node, "node", "", "`NODE` for the volumes, by id or uid; if unset, any that fits")
	c.Flags().BoolVar(&in.Empty, "empty", false, "start with empty volumes, without the data")
	volume.DeclareDetachFlag(c, &detach)
	cli.Consent.DeclareRecovery(c.Flags())
	return c
}

func recoverApp(ctx context.Context, cli *kit.CLI, in model.RecoverAppInput, detach bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	var recovery *client.Recovery
	err = cli.Consent.SendRecovery(ctx, func(evenIfServing bool) (err error) {
		in.EvenIfServing = evenIfServing
		recovery, err = api.RecoverApp(ctx, in)
		return err
	})
	if err != nil {
		return err
	}
	volume.PrintWarnings(cli, recovery.Warnings)
	var failure error
	jobs := make([]*model.VolumeJob, len(recovery.Jobs))
	for k := range jobs {
		if jobs[k] = &recovery.Jobs[k]; detach {
			continue
		}
		if jobs[k], err = volume.AwaitJob(ctx, cli, api, jobs[k]); !jobs[k].Ended() {
			return err
		}
		if failure = errors.Join(failure, err); cli.Format == output.AsTable {
			volume.PrintJobOutcome(ctx, cli.Std.Out, api, jobs[k])
		}
	}
	wait := Wait{API: api, App: recovery.App}
	if slices.ContainsFunc(jobs, (*model.VolumeJob).IsWithdrawn) {
		return failure
	}
	if failure != nil {
		return &exit.WaitError{Text: failure.Error() + "; if the backup is the cause, choose another one with --backup"}
	}
	if !detach {
		failure = AwaitMigrations(ctx, cli, api, recovery.App.Project, recovery.Jobs)
	}
	if failure == nil {
		failure = awaitApp(ctx, cli, &wait, kit.WaitFlags{Wanted: !detach, Timeout: recoverPatience})
	}
	out := map[string]any{"app": wait.App, "jobs": volume.WithTextDurations(jobs), "warnings": recovery.Warnings}
	return errors.Join(failure, cli.PrintResult(out, func(w io.Writer) { Listing(cli).PrintTable(w, wait.App) }))
}

// AwaitMigrations waits for the one-shots of a project that the jobs of a recovery have started again. The jobs must
// have succeeded.
func AwaitMigrations(ctx context.Context, cli *kit.CLI, api *client.Client, name string, jobs []model.VolumeJob) error {
	k := slices.IndexFunc(jobs, func(j model.VolumeJob) bool { return j.AppID != "" })
	if k < 0 {
		return nil
	}
	project, err := api.Project(ctx, name)
	if err != nil {
		return err
	}
	for _, a := range project.Apps {
		if a.Member == nil || !a.Member.OneShot {
			continue
		}
		if err := awaitRepetition(ctx, cli, api, model.AppPath(name, a.Name), jobs[k].CreatedAt); err != nil {
			return err
		}
	}
	return nil
}

// awaitRepetition waits for a one-shot if it was started again since a time.
func awaitRepetition(ctx context.Context, cli *kit.CLI, api *client.Client, path string, since time.Time) error {
	a, err := api.App(ctx, model.AppID(path))
	if err != nil {
		return err
	}
	releases, err := api.AppReleases(ctx, a.ID)
	if err != nil {
		return err
	}
	k := slices.IndexFunc(releases, func(r *client.Release) bool { return r.Number == a.LatestRelease })
	if k < 0 || releases[k].RestartOf == 0 || releases[k].CreatedAt.Before(since) {
		return nil
	}
	cli.Notify("the backup is older than the migration %s, which runs again", path)
	wait := Wait{API: api, App: a, release: releases[k]}
	err = wait.Run(ctx, recoverPatience, func(*client.App) {})
	if missed, ok := errors.AsType[*exit.WaitError](err); ok {
		missed.Text = "the data is restored, but not migrated: " + missed.Text + "; see muster why " + path
	}
	return err
}

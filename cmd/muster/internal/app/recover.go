package app

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const appRecoverLong = `Start the replicas of a lost node on other nodes, with the newest backups of their
volumes, and wait until they run. What was written after those backups is missing. This
also recovers an app whose volume is missing because its disk is lost.

If the lost node returns, its replicas are stopped. Its volumes are renamed and kept, so
that you can copy newer data from them. If it boots and reaches no server, it runs its old
replicas until it does, unless the app is exclusive.`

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
	await.DeclareDetachFlag(c, &detach)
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
	consent.PrintWarnings(cli, recovery.Warnings)
	var failure error
	jobs := make([]*model.VolumeJob, len(recovery.Jobs))
	for k := range jobs {
		if jobs[k] = &recovery.Jobs[k]; detach {
			continue
		}
		if jobs[k], err = await.VolumeJob(ctx, cli, api, jobs[k]); !jobs[k].Ended() {
			return err
		}
		if failure = errors.Join(failure, err); cli.Format == output.AsTable {
			describe.PrintJobOutcome(ctx, cli.Std.Out, api, jobs[k])
		}
	}
	wait := await.AppWait{API: api, App: recovery.App}
	if slices.ContainsFunc(jobs, (*model.VolumeJob).IsWithdrawn) {
		return failure
	}
	if failure != nil {
		return &exit.WaitError{Text: failure.Error() + "; if the backup is the cause, choose another one with --backup"}
	}
	if !detach {
		failure = await.Migrations(ctx, cli, api, recovery.App.Project, recovery.Jobs)
	}
	if failure == nil {
		failure = await.App(ctx, cli, &wait, kit.WaitFlags{Wanted: !detach, Timeout: await.RecoverPatience})
	}
	out := map[string]any{"app": wait.App, "jobs": describe.WithTextDurations(jobs), "warnings": recovery.Warnings}
	return errors.Join(failure, cli.PrintResult(out, func(w io.Writer) {
		describe.AppListing(cli).PrintTable(w, wait.App)
	}))
}

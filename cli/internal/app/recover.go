package app

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/flagvalue"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/cli/internal/volume"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const appRecoverLong = `Start the replicas of a lost node on other nodes, with the newest backups of their
volumes, and wait until they run. What was written after those backups is not there. This
also recovers an app whose volume is missing because its disk is lost.

If the lost node returns, its replicas are stopped. Its volumes are renamed and kept, so
that you can copy newer data from them. If it boots and reaches no server, it runs its old
replicas until it does, unless the app is exclusive.`

// recoverPatience limits the wait for the replicas after their volumes were restored.
const recoverPatience = 30 * time.Minute

func appRecoverCommand(cli *kit.CLI) *cobra.Command {
	var in model.RecoverAppInput
	var consent volume.RecoveryConsent
	var node string
	var detach bool
	c := &cobra.Command{
		Use: "recover APP", Short: "Start the app of a lost node elsewhere, from its backups", Long: appRecoverLong,
		Args: kit.ExactArgs(1, kit.AppArgument),
		RunE: func(c *cobra.Command, args []string) error {
			in.ID, in.NodeID = model.AppID(args[0]), flagvalue.NilIfEmpty(node)
			return recoverApp(c.Context(), cli, in, consent, detach)
		},
	}
	c.Flags().StringVar(&in.Backup, "backup", "",
		"`ID` of a backup, which also selects those made together with it; if unset, the newest")
	c.Flags().StringVar(&node, "node", "", "`NODE` for the volumes, by id or uid; if unset, any that fits")
	c.Flags().BoolVar(&in.Empty, "empty", false, "start with empty volumes, without the data")
	volume.DeclareDetachFlag(c, &detach)
	consent.Declare(c)
	return c
}

func recoverApp(
	ctx context.Context, cli *kit.CLI, in model.RecoverAppInput, consent volume.RecoveryConsent, detach bool,
) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	var recovery *client.Recovery
	err = consent.Send(ctx, cli, func(evenIfServing bool) (err error) {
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
	if failure != nil {
		return &exit.WaitError{Text: failure.Error() + "; if the backup is the cause, choose another one with --backup"}
	}
	failure = awaitApp(ctx, cli, &wait, kit.WaitFlags{Wanted: !detach, Timeout: recoverPatience})
	out := map[string]any{"app": wait.App, "jobs": volume.WithTextDurations(jobs), "warnings": recovery.Warnings}
	return errors.Join(failure, cli.PrintResult(out, func(w io.Writer) { printApps(cli, w, []*client.App{wait.App}) }))
}

package volume

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const aVolume = "the name of a volume"

const volumeBackupLong = `Back a volume up to the backup destination, and wait for the result. Instances
that write to it are paused at the end, usually for a second or two. A volume of an app
is backed up together with the other volumes of its replica, with the app's settings.`

func volumeBackupCommand(cli *kit.CLI) *cobra.Command {
	var every time.Duration
	var detach bool
	c := &cobra.Command{
		Use: "backup VOLUME", Short: "Back a volume up", Long: volumeBackupLong, Args: kit.ExactArgs(1, aVolume),
		Example: "  muster volume backup pgdata\n  muster volume backup uploads --every 6h",
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("every") {
				return scheduleBackups(c.Context(), cli, args[0], every)
			}
			return runJob(c.Context(), cli, detach, (*client.Client).BackUpVolume, args[0])
		},
	}
	c.Flags().DurationVar(&every, "every", 0,
		"set a schedule for a volume without an app, instead of one backup; 0s: remove the schedule")
	await.DeclareDetachFlag(c, &detach)
	return c
}

func scheduleBackups(ctx context.Context, cli *kit.CLI, name string, every time.Duration) error {
	schedule := func(api *client.Client, ctx context.Context) (*model.VolumeRecord, error) {
		return api.ScheduleVolumeBackups(ctx, name, every)
	}
	return kit.PrintQuery(ctx, cli, schedule, func(w io.Writer, _ *model.VolumeRecord) {
		if every == 0 {
			_, _ = fmt.Fprintf(w, "%s has no schedule; its backups stay\n", name)
			return
		}
		_, _ = fmt.Fprintf(w, "%s is backed up every %s; see muster volume list-backups\n",
			name, output.FormatDuration(every))
	})
}

const volumeRestoreLong = `Restore a backup as a volume, and wait for the result. No instance may use the volume;
see --stop-apps. A volume that has the name is renamed and kept, on every node. For
the apps of a lost node, muster node recover does all steps.

The volumes of an app or a persistent instance that were backed up together are restored
together, except with --as or --alone.`

func volumeRestoreCommand(cli *kit.CLI) *cobra.Command {
	var in model.RestoreVolumeInput
	var predecessor predecessorConsent
	var node string
	var detach bool
	c := &cobra.Command{
		Use: "restore VOLUME", Short: "Restore a backup of a volume", Long: volumeRestoreLong,
		Args:    kit.ExactArgs(1, aVolume),
		Example: "  muster volume restore pgdata\n  muster volume restore pgdata --backup 4f1c9a02 --as pgdata-monday",
		RunE: func(c *cobra.Command, args []string) error {
			var job *model.VolumeJob
			restore := func(api *client.Client, ctx context.Context, name string) (*model.VolumeJob, error) {
				in.Name, in.NodeID = name, flagvalue.NilIfEmpty(node)
				var begun *client.VolumeRestore
				err := cli.Consent.SendRecovery(ctx, func(evenIfServing bool) error {
					return predecessor.send(ctx, cli, func(ifSameInstance bool) (err error) {
						in.EvenIfServing, in.IfSameInstance = evenIfServing, ifSameInstance
						begun, err = api.RestoreVolumeWithWarnings(ctx, in)
						return err
					})
				})
				if err != nil {
					return nil, err
				}
				consent.PrintWarnings(cli, begun.Warnings)
				job = begun.Job
				return job, nil
			}
			if err := runJob(c.Context(), cli, detach, restore, args[0]); err != nil || detach || !in.StopApps {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			return awaitUsersOf(c.Context(), api, job)
		},
	}
	c.Flags().Var(flagvalue.NonEmpty(&in.Backup), "backup", "`ID` of the backup; if unset, the newest")
	c.Flags().Var(flagvalue.NonEmpty(&in.As), "as", "`NAME` of the restored volume, to leave the present one as it is")
	c.Flags().BoolVar(&in.StopApps, "stop-apps", false,
		"after the download, stop its apps and their dependents, or its persistent instance, for the switch")
	c.Flags().BoolVar(&in.Alone, "alone", false, "leave out the volumes that were backed up together with it")
	c.Flags().StringVar(&node, "node", "", "`NODE` for the volume, by id or uid; if unset, its present one or any")
	cli.Consent.DeclareRecovery(c.Flags())
	predecessor.declare(c)
	await.DeclareDetachFlag(c, &detach)
	return c
}

const volumeVerifyLong = `Restore the newest backup of a volume into a temporary one, and wait for the result. For
a volume of a project from muster up, the apps then run together in an isolated copy, each
with its newest backup. Another app runs as one replica without a network. An app must
pass its checks if it has ever done so.`

func volumeVerifyCommand(cli *kit.CLI) *cobra.Command {
	var detach bool
	c := &cobra.Command{
		Use: "verify VOLUME", Short: "Test that the newest backup can be restored", Long: volumeVerifyLong,
		Args: kit.ExactArgs(1, aVolume),
		RunE: func(c *cobra.Command, args []string) error {
			return runJob(c.Context(), cli, detach, (*client.Client).VerifyVolumeBackup, args[0])
		},
	}
	await.DeclareDetachFlag(c, &detach)
	return c
}

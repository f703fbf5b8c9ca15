package project

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const backupLong = `Back up all volumes of a project, with the commands that its apps run before and after a
backup. The apps on a node are paused together, so that their volumes are consistent.
Apps with --backup-pause 0s are backed up separately.`

const recoverLong = `Start the project's replicas of a lost node on another one, with the newest backups of
their volumes, and wait until they run. What was written after those backups is missing.
Apps that share volumes get the same node. The rest is as for muster app recover.`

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
			consent.PrintWarnings(cli, backup.Warnings)
			if !detach {
				err = await.VolumeJobs(c.Context(), cli, api, backup.Jobs)
			}
			out := map[string]any{"jobs": describe.WithTextDurations(backup.Jobs), "warnings": backup.Warnings}
			return errors.Join(err,
				cli.PrintResult(out, func(w io.Writer) { describe.PrintJobOutcomes(c.Context(), w, api, backup.Jobs) }))
		}),
	}
	await.DeclareDetachFlag(c, &detach)
	return c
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
	await.DeclareDetachFlag(c, &detach)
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
	consent.PrintWarnings(cli, recovery.Warnings)
	if !detach {
		err = await.Recovery(ctx, cli, api, in.Name, recovery)
	}
	out := map[string]any{
		"apps": recovery.Apps, "jobs": describe.WithTextDurations(recovery.Jobs), "warnings": recovery.Warnings,
	}
	return errors.Join(err, cli.PrintResult(out, func(w io.Writer) {
		describe.PrintJobOutcomes(ctx, w, api, recovery.Jobs)
		for _, a := range recovery.Apps {
			_, _ = fmt.Fprintln(w, describe.RecoveredApp(&a))
		}
	}))
}

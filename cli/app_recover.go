package cli

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const appRecoverLong = `Start the replicas of a lost node on other nodes, with the newest backups of their
volumes, and wait until they run. What was written after those backups is not there. This
also recovers an app whose volume is missing because its disk is lost.

If the lost node returns, its replicas are stopped. Its volumes are renamed and kept, so
that you can copy newer data from them.`

// recoverPatience limits the wait for the replicas after their volumes were restored.
const recoverPatience = 30 * time.Minute

func (a *app) appRecoverCommand() *cobra.Command {
	var in model.RecoverAppInput
	var node string
	var detach bool
	c := &cobra.Command{
		Use: "recover APP", Short: "Start the app of a lost node elsewhere, from its backups", Long: appRecoverLong,
		Args: exactly(1, anApp),
		RunE: func(c *cobra.Command, args []string) error {
			in.ID, in.NodeID = model.AppID(args[0]), given(node)
			return a.recoverApp(c.Context(), in, detach)
		},
	}
	c.Flags().StringVar(&in.Backup, "backup", "",
		"`ID` of a backup, which also selects those made together with it; if unset, the newest")
	c.Flags().StringVar(&node, "node", "", "`NODE` for the volumes, by id or uid; if unset, any that fits")
	c.Flags().BoolVar(&in.Empty, "empty", false, "start with empty volumes, without the data")
	detachFlag(c, &detach)
	return c
}

func (a *app) recoverApp(ctx context.Context, in model.RecoverAppInput, detach bool) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	recovery, err := api.RecoverApp(ctx, in)
	if err != nil {
		return err
	}
	var failure error
	jobs := make([]*model.VolumeJob, len(recovery.Jobs))
	for k := range jobs {
		if jobs[k] = &recovery.Jobs[k]; detach {
			continue
		}
		if jobs[k], err = a.awaitJob(ctx, api, jobs[k]); !jobs[k].Ended() {
			return err
		}
		if failure = errors.Join(failure, err); a.format == formatTable {
			printOutcome(ctx, a.std.Out, api, jobs[k])
		}
	}
	wait := appWait{api: api, app: recovery.App}
	if failure != nil {
		return &waitError{failure.Error() + "; if the backup is the cause, choose another one with --backup"}
	}
	failure = a.awaitApp(ctx, &wait, waitFlags{wanted: !detach, timeout: recoverPatience})
	out := map[string]any{"app": wait.app, "jobs": inJSON(jobs)}
	return errors.Join(failure, a.write(out, func(w io.Writer) { a.printApps(w, []*client.App{wait.app}) }))
}

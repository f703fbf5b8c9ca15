package volume

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const instanceBackupLong = `Back up the root volume and the other volumes of a persistent instance, and wait for the
result. To capture all volumes at the same moment, muster pauses the instance at the end
of the backup, usually for a second or two.`

// InstanceBackupCommand returns `muster instance backup`.
func InstanceBackupCommand(cli *kit.CLI) *cobra.Command {
	var detach bool
	c := &cobra.Command{
		Use:   "backup INSTANCE",
		Short: "Back up a persistent instance with its volumes",
		Long:  instanceBackupLong,
		Args:  kit.ExactArgs(1, kit.InstanceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			return backUpInstance(c.Context(), cli, args[0], detach)
		},
	}
	await.DeclareDetachFlag(c, &detach)
	return c
}

// backUpInstance also prints the way back to this backup, because an automatic one may follow it.
func backUpInstance(ctx context.Context, cli *kit.CLI, name string, detach bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	j, err := api.BackUpInstance(ctx, model.BackUpInstanceInput{ID: model.InstanceID(name)})
	if err != nil {
		return err
	}
	if j, err = finishJob(ctx, cli, api, j, detach); err != nil || detach {
		return err
	}
	i, err := api.Instance(ctx, model.InstanceID(name))
	if err != nil {
		return nil // the backup has succeeded all the same
	}
	for _, o := range j.Volumes {
		if o.Name == i.RootVolume {
			cli.Notify("to return to this backup, run muster instance restore %s --backup %s", name, o.Backup)
		}
	}
	return nil
}

const instanceRestoreLong = `Return a persistent instance to the state of a backup, and wait until it runs again. The
instance keeps running until the backup has been downloaded. The volumes that the
restore replaces are renamed and kept, so that you can undo it.

The command skips a volume, and says so, if the volume is shared, is detached, now
belongs to another instance, or has no backup from that moment.`

// InstanceRestoreCommand returns `muster instance restore`.
func InstanceRestoreCommand(cli *kit.CLI) *cobra.Command {
	var in model.RestoreInstanceInput
	var predecessor predecessorConsent
	var detach bool
	c := &cobra.Command{
		Use:     "restore INSTANCE",
		Short:   "Return a persistent instance to a backup",
		Long:    instanceRestoreLong,
		Example: "  muster volume list-backups dev.root\n  muster instance restore dev --backup 4f1c9a02",
		Args:    kit.ExactArgs(1, kit.InstanceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			restore := func(api *client.Client, ctx context.Context, _ string) (*model.VolumeJob, error) {
				var begun *client.InstanceRestore
				err := predecessor.send(ctx, cli, func(ifSameInstance bool) (err error) {
					in.IfSameInstance = ifSameInstance
					begun, err = api.RestoreInstance(ctx, in)
					return err
				})
				if err != nil {
					return nil, err
				}
				consent.PrintWarnings(cli, begun.Warnings)
				return begun.Job, nil
			}
			in.ID = model.InstanceID(args[0])
			if err := runJob(c.Context(), cli, detach, restore, args[0]); err != nil || detach {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			i, err := await.Resume(c.Context(), api, in.ID)
			if err == nil {
				cli.Notify("%s is %s", i.Name, i.Status)
			}
			return err
		},
	}
	c.Flags().Var(flagvalue.NonEmpty(&in.Backup), "backup", "`ID` of a backup of its root volume; if unset, the newest")
	predecessor.declare(c)
	await.DeclareDetachFlag(c, &detach)
	return c
}

// awaitUsersOf waits for the persistent instances whose volumes a job has replaced, and then for the replicas
// of the apps that it has stopped.
func awaitUsersOf(ctx context.Context, api *client.Client, j *model.VolumeJob) error {
	users, err := persistentUsersOf(ctx, api, j)
	if err != nil {
		return err
	}
	for _, i := range users {
		if _, err := await.Resume(ctx, api, i.ID); err != nil {
			return err
		}
	}
	return awaitAppsOf(ctx, api, j)
}

// persistentUsersOf returns the persistent instances whose volumes a job has replaced.
func persistentUsersOf(ctx context.Context, api *client.Client, j *model.VolumeJob) ([]*client.Instance, error) {
	isRestored := func(m model.VolumeMount) bool {
		return slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.As == m.Name })
	}
	all, err := kit.Collect(api.AllInstances(ctx, &model.InstanceFilter{NodeID: new(string(j.Node))}))
	return slices.DeleteFunc(all, func(i *client.Instance) bool {
		return i.RootVolume == "" || i.Desired == model.WantTerminated || !slices.ContainsFunc(i.Volumes, isRestored)
	}), err
}

// noteWayBack prints the commands that take back a restore of a persistent instance's volumes. They copy the kept
// volumes, because a launch of the kept root would lose the instance's services, domains and settings.
func noteWayBack(ctx context.Context, cli *kit.CLI, api *client.Client, j *model.VolumeJob) {
	users, _ := persistentUsersOf(ctx, api, j) // the restore has succeeded in any case
	if len(users) == 0 {
		return
	}
	var stops, imports, starts []string
	for _, volume := range j.Volumes {
		record, _ := api.VolumeRecord(ctx, volume.As)
		isKept := func(kept model.KeptVolume) bool { return kept.Name == volume.KeptAs }
		if record == nil || !slices.ContainsFunc(record.Kept, isKept) {
			return // a part of the volumes would mix two moments
		}
		imports = append(imports, "muster volume export "+volume.KeptAs+" - | muster volume import "+volume.As+" -")
	}
	for _, i := range users {
		stops = append(stops, "muster instance stop "+i.Name+" --wait")
		starts = append(starts, "muster instance start "+i.Name+" --wait")
	}
	cli.Notify("to take this restore back, run:")
	_, _ = fmt.Fprintf(cli.Std.Err, "  %s\n", strings.Join(slices.Concat(stops, imports, starts), " &&\n  "))
}

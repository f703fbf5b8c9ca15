package instance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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

// rootFlags make a new instance persistent.
type rootFlags struct {
	persistent bool
	volume     string
	removed    []string
}

func (r *rootFlags) declare(f *pflag.FlagSet) {
	f.BoolVar(&r.persistent, "persistent", false,
		"keep the whole system in the volume NAME.root, which can be backed up, restored and moved")
	f.StringVar(&r.volume, "root", "",
		"existing root `VOLUME` to boot in place of an image; "+
			"the same --name attaches its volumes again, and another --name makes a clone")
	f.StringArrayVar(&r.removed, "remove-volume", nil,
		"with --root: `VOLUME` not to attach again, by name or path; may be repeated")
}

func (r *rootFlags) applyTo(f *pflag.FlagSet, in *model.LaunchInstanceInput) {
	if f.Changed("persistent") {
		in.Persistent = r.persistent
	}
	in.RootVolume = cmp.Or(r.volume, in.RootVolume)
	in.RemoveVolumes = append(in.RemoveVolumes, r.removed...)
}

// noteKeptVolumes names the volumes that outlast a persistent instance. It prints a launch with the size and all
// mounts, which also works with a server that has recorded none.
func noteKeptVolumes(ctx context.Context, cli *kit.CLI, api *client.Client, i *client.Instance) {
	root, others := model.SplitRoot(i.Volumes)
	if root == "" || i.Generation == 0 {
		return
	}
	launch := []string{
		"--root", root, "--name", i.Name,
		"--cpus", fmt.Sprint(float64(i.CPULimit) / 100), "--memory", strconv.Itoa(i.MemLimitMB),
	}
	for _, m := range others {
		launch = append(launch, "-v", m.FlagValue())
	}
	if i.Nesting {
		launch = append(launch, "--nesting")
	}
	if !i.UserNamespace {
		launch = append(launch, "--user-namespace=false")
	}
	if len(i.Command) > 0 {
		launch = append(append(launch, "--"), i.Command...)
	}
	cli.Notify("its root stays in the volume %s; to delete that, run muster volume remove %[1]s", root)
	kept, _ := api.OwnedVolumes(ctx, i.ID) // the termination has succeeded in any case
	for _, m := range others {
		if m.Name != "" && !slices.Contains(kept, m.Name) {
			kept = append(kept, m.Name)
		}
	}
	kept = slices.DeleteFunc(kept, func(name string) bool { return name == root })
	if len(kept) > 0 {
		cli.Notify("these volumes stay too: %s", strings.Join(kept, " "))
	}
	cli.Notify("to boot it again, run muster instance launch %s", output.QuoteCommand(launch))
}

// noteKeptLogins warns someone who hands an existing root to another person.
func noteKeptLogins(cli *kit.CLI, in model.LaunchInstanceInput) {
	if in.RootVolume != "" && len(in.SSHKeys) > 0 {
		cli.Notify("warning: %s keeps its users and passwords, and their ssh keys unless it is a clone; "+
			"the new keys are for root", in.RootVolume)
	}
}

const moveLong = `Move a persistent instance and its volumes to another node, and wait until it runs
there. muster copies the volumes while the instance runs, and stops the instance only to
copy the last changes. The volumes on the old node are renamed and kept.

If the move fails before the last changes are copied, the instance continues on its old
node.`

func moveCommand(cli *kit.CLI) *cobra.Command {
	var to string
	var detach bool
	c := &cobra.Command{
		Use:         "move INSTANCE",
		Short:       "Move a persistent instance to another node",
		Long:        moveLong,
		Example:     "  muster instance move dev --to rack2",
		Args:        kit.ExactArgs(1, kit.InstanceArgument),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return moveInstance(c.Context(), cli, model.MoveInstanceInput{ID: model.InstanceID(args[0]), To: to},
				detach)
		},
	}
	c.Flags().StringVar(&to, "to", "", "the new `NODE`, by id or uid")
	await.DeclareDetachFlag(c, &detach)
	return c
}

func moveInstance(ctx context.Context, cli *kit.CLI, in model.MoveInstanceInput, detach bool) error {
	if in.To == "" {
		return exit.UsageError("name the new node with --to; see muster node list")
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	m, err := api.MoveInstance(ctx, in)
	if err != nil {
		return err
	}
	consent.PrintWarnings(cli, m.Warnings)
	move := await.Move{
		Name:          string(in.ID),
		CancelCommand: "muster operations move:instance:" + string(m.Instance) + " --cancel",
		Read:          func() (*model.ProjectMove, error) { return api.InstanceMove(ctx, m.Instance) },
	}
	return move.Finish(ctx, cli, m, !detach)
}

const recoverLong = `If the node or the disk of a persistent instance is lost, restore its volumes from their
backups, and wait until the instance runs again. Data that was written after those
backups is missing.

If the lost node returns later, muster stops the old instance there, and renames and
keeps its volumes.`

type recoverFlags struct {
	input  model.RecoverInstanceInput
	node   string
	detach bool
}

func recoverCommand(cli *kit.CLI) *cobra.Command {
	var r recoverFlags
	c := &cobra.Command{
		Use:   "recover INSTANCE",
		Short: "Restore a persistent instance after the loss of its node",
		Long:  recoverLong,
		Args:  kit.ExactArgs(1, kit.InstanceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			r.input.ID, r.input.NodeID = model.InstanceID(args[0]), flagvalue.NilIfEmpty(r.node)
			return r.run(c.Context(), cli)
		},
	}
	c.Flags().Var(flagvalue.NonEmpty(&r.input.Backup), "backup", "`ID` of a backup of one of its volumes; if unset, the newest")
	c.Flags().StringVar(&r.node, "node", "", "the new `NODE`, by id or uid; if unset, any node with capacity")
	c.Flags().BoolVar(&r.input.AllowEmpty, "allow-empty",
		false, "let volumes without a backup start empty, except the root volume")
	await.DeclareDetachFlag(c, &r.detach)
	cli.Consent.DeclareRecovery(c.Flags())
	return c
}

func (r *recoverFlags) run(ctx context.Context, cli *kit.CLI) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	var recovery *client.InstanceRecovery
	err = cli.Consent.SendRecovery(ctx, func(evenIfServing bool) (err error) {
		r.input.EvenIfServing = evenIfServing
		recovery, err = api.RecoverInstance(ctx, r.input)
		return err
	})
	if err != nil {
		return err
	}
	consent.PrintWarnings(cli, recovery.Warnings)
	if r.detach {
		return finishInstance(ctx, cli, api, recovery.Instance, nil)
	}
	if recovery.Job != nil {
		j, err := await.VolumeJob(ctx, cli, api, recovery.Job)
		if err != nil {
			return err
		}
		if cli.Format == output.AsTable {
			describe.PrintJobOutcome(ctx, cli.Std.Out, api, j)
		}
	}
	i, failure := await.Resume(ctx, api, recovery.Instance.ID)
	if i == nil {
		return failure
	}
	return errors.Join(failure, finishInstance(ctx, cli, api, i, nil))
}

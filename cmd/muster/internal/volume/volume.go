package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Command returns `muster volume`.
func Command(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("VOLUME", completeVolumes)
	return kit.NewGroup("volume", "Volumes: directories on nodes that outlive instances",
		volumeListCommand(cli), volumeRemoveCommand(cli), volumeBackupCommand(cli), volumeRestoreCommand(cli),
		volumeListBackupsCommand(cli), volumeVerifyCommand(cli), volumeJobsCommand(cli), volumeCancelCommand(cli),
		volumeAcceptCommand(cli), volumeCreateCommand(cli), volumeKeyCommand(cli), volumeTargetCommand(cli),
		volumeImportCommand(cli), volumeExportCommand(cli))
}

func volumeListCommand(cli *kit.CLI) *cobra.Command {
	var node string
	c := &cobra.Command{
		Use: "list", Short: "List volumes", Args: kit.ExactArgs(0, "no arguments"),
		Long: "List volumes sorted by name, with their users, size and last backup. The first use creates a\n" +
			"volume, and the first app that uses it owns it.",
		RunE: func(c *cobra.Command, _ []string) error {
			list := func(api *client.Client, ctx context.Context) ([]*client.Volume, error) {
				return kit.Collect(api.AllVolumes(ctx, flagvalue.NilIfEmpty(node)))
			}
			return kit.PrintQuery(c.Context(), cli, list,
				func(w io.Writer, volumes []*client.Volume) { printVolumes(cli, w, volumes) })
		},
	}
	c.Flags().StringVar(&node, "node", "", "only volumes on this `NODE`, by id or uid")
	return c
}

const volumeCreateLong = `Create an empty volume, such as one that a Compose file calls external. It gets its
node when it is first used. If the volume exists, nothing changes.`

func volumeCreateCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "create NAME",
		Short: "Create an empty volume",
		Long:  volumeCreateLong,
		Args:  kit.ExactArgs(1, "the name of the new volume"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			v, err := api.CreateVolume(c.Context(), args[0])
			return finishVolume(cli, v, err)
		}),
	}
}

const volumeRemoveLong = `Remove a volume and delete its files. This is refused while an instance or an app uses
the volume, even a stopped one. The node deletes the files as soon as it gets the request;
until then, the volume is listed as removing. If one of several volumes is refused, the
others are still removed. Backups stay until muster backup prune deletes them.`

func volumeRemoveCommand(cli *kit.CLI) *cobra.Command {
	var node string
	var force bool
	c := &cobra.Command{
		Use:   "remove VOLUME [VOLUME...]",
		Short: "Remove a volume and delete its files",
		Long:  volumeRemoveLong,
		Args:  kit.MinimumArgs(1, "the name of a volume"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			remove := api.RemoveVolume
			if force {
				remove = api.ForceRemoveVolume
			}
			var removed []*client.Volume
			var failure error
			for _, name := range args {
				switch v, err := remove(c.Context(), name, flagvalue.NilIfEmpty(node)); {
				case len(args) == 1:
					return finishVolume(cli, v, err)
				case err != nil:
					failure = errors.Join(failure, finishVolume(cli, nil, err))
				default:
					removed = append(removed, v)
				}
			}
			if len(removed) == 0 {
				return failure
			}
			return errors.Join(failure, cli.PrintResult(removed, func(w io.Writer) { printVolumes(cli, w, removed) }))
		}),
	}
	c.Flags().StringVar(&node, "node", "",
		"`NODE` of the volume, by id or uid, if several nodes have a volume of this name")
	c.Flags().BoolVar(&force, "force", false, "also if a stopped app uses it, which then starts with an empty volume")
	return c
}

const volumeAcceptLong = `Accept the directory that is in the place of a volume, after you have replaced it on
purpose, such as by a copy on a larger disk. Apps that wait for the volume start with
that directory, and later backups are made of it. If a disk is just not mounted, mount it
instead. Stop what still runs with the previous directory first.`

func volumeAcceptCommand(cli *kit.CLI) *cobra.Command {
	var node string
	var empty bool
	c := &cobra.Command{
		Use:   "accept VOLUME",
		Short: "Accept a directory that you have put in the place of a volume",
		Long:  volumeAcceptLong,
		Args:  kit.ExactArgs(1, aVolume),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			v, err := api.AcceptVolume(c.Context(),
				model.AcceptVolumeInput{Name: args[0], NodeID: flagvalue.NilIfEmpty(node), Empty: empty})
			return finishVolume(cli, v, err)
		}),
	}
	c.Flags().StringVar(&node, "node", "",
		"`NODE` of the directory, by id or uid, if several nodes have a volume of this name")
	c.Flags().BoolVar(&empty, "empty", false, "also if the directory is empty, so that apps start without their data")
	return c
}

// finishVolume prints the result of a change of a volume.
func finishVolume(cli *kit.CLI, v *client.Volume, err error) error {
	if e, ok := errors.AsType[*model.Error](err); ok {
		e.Message = strings.Replace(e.Message, "with nodeId", "with --node", 1)
	}
	if err != nil {
		return err
	}
	return cli.PrintResult(v, func(w io.Writer) { printVolumes(cli, w, []*client.Volume{v}) })
}

func printVolumes(cli *kit.CLI, w io.Writer, volumes []*client.Volume) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0}}
	t.AddRow("NAME", "NODE", "STATE", "INSTANCES", "OWNER", "OTHER APPS", "SIZE", "LAST BACKUP")
	for _, v := range volumes {
		node := "(none yet)"
		if v.Node != nil {
			node = string(v.Node.ID)
		} else if v.ID != "" {
			node = "(lost)"
		}
		users := make([]string, len(v.Instances))
		for i, user := range v.Instances {
			users[i] = string(user.ID)
		}
		owner, others := v.Owner, v.AppPaths()
		for _, job := range v.UsedByJobs.Nodes {
			others = append(others, "job:"+model.AppPath(job.Project, job.Name))
		}
		isUsedByInstance := strings.HasPrefix(owner, "instance:") && len(users) > 0
		if owner != "" && !isUsedByInstance && !slices.Contains(others, owner) {
			owner += " (left behind)"
		}
		others = slices.DeleteFunc(others, func(path string) bool { return path == v.Owner })
		var size, backup string
		if v.Size != nil {
			size = fmt.Sprintf("%.1f MiB", float64(*v.Size)/(1<<20))
		}
		if v.LastBackup != nil {
			backup = phrase.Ago(time.Now(), v.LastBackup.At) + " ago"
		}
		t.AddRow(v.Name, node, volumeState(v), strings.Join(users, " "), owner, strings.Join(others, " "), size, backup)
	}
	t.Print(w)
}

func volumeState(v *client.Volume) string {
	switch {
	case v.Removing:
		return "removing"
	case v.Status == model.VolumePresent:
		return "there"
	}
	return strings.ToLower(string(v.Status))
}

func completeVolumes(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	return kit.CompleteObjects(ctx, cli, prefix,
		func(api *client.Client, ctx context.Context) iter.Seq2[*client.Volume, error] {
			return api.AllVolumes(ctx, nil)
		}, func(v *client.Volume) cobra.Completion { return v.Name })
}

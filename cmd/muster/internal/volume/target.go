package volume

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const targetSetLong = `Set the destination for the backups of volumes: a directory of the server, or
s3://BUCKET/PREFIX?endpoint=URL&region=NAME. The server tests it first. Existing backups
are not copied. Without --access-key, a bucket uses the server's own credentials.`

func volumeTargetCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("target", "The destination for the backups of volumes",
		targetShowCommand(cli), targetSetCommand(cli), targetRemoveCommand(cli))
}

func targetShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Print the destination", Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			target, err := api.VolumeBackupTarget(c.Context())
			if err != nil {
				return err
			}
			return printTarget(cli, target)
		}),
	}
}

func targetSetCommand(cli *kit.CLI) *cobra.Command {
	var in model.SetVolumeBackupTargetInput
	c := &cobra.Command{
		Use: "set DESTINATION", Short: "Test a destination, and use it",
		Args:        kit.ExactArgs(1, "a directory or an s3:// URL"),
		Long:        targetSetLong,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if in.Place = args[0]; in.Place == "" {
				return model.InvalidField("place", "it is empty: give a directory, or s3://BUCKET/PREFIX")
			}
			if in.AccessKeyID != "" {
				if in.SecretAccessKey, err = readVolumeKey(cli.Std.In, "-"); err != nil {
					return err
				}
			}
			return setTarget(c.Context(), cli, in)
		},
	}
	c.Flags().StringVar(&in.AccessKeyID, "access-key", "",
		"`ID` of the bucket's access key, whose secret is read from standard input")
	return c
}

func targetRemoveCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "remove", Short: "Stop using the destination; its files stay", Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			return setTarget(c.Context(), cli, model.SetVolumeBackupTargetInput{})
		},
	}
}

func setTarget(ctx context.Context, cli *kit.CLI, in model.SetVolumeBackupTargetInput) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	target, err := api.SetVolumeBackupTarget(ctx, in)
	if err != nil {
		return err
	}
	return printTarget(cli, target)
}

func printTarget(cli *kit.CLI, target *model.VolumeBackupTarget) error {
	if target.ByFlag {
		cli.Notify("the server's --volume-backup-to sets the destination")
	}
	if target.Place != "" && !target.HasKey {
		cli.Notify("backups also need a key: run muster volume key create")
	}
	return cli.PrintResult(target, func(w io.Writer) { _, _ = fmt.Fprintln(w, cmp.Or(target.Place, "none")) })
}

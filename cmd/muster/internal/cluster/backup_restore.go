//go:build linux && !client

package cluster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// databaseCommands returns the commands that open the database in a backup.
func databaseCommands(cli *kit.CLI) []*cobra.Command {
	return []*cobra.Command{backupRecoverCommand(cli), backupShowCommand(cli), backupRestoreCommand(cli)}
}

const backupShowLong = `Verify a backup and show its contents. A backup in an S3 bucket is
s3://BUCKET/PREFIX/NAME.`

func backupShowCommand(cli *kit.CLI) *cobra.Command {
	var keys backupKeys
	c := &cobra.Command{
		Use:         "show FILE|s3://…|-",
		Short:       "Verify a backup and show its contents",
		Long:        backupShowLong,
		Args:        kit.ExactArgs(1, "a backup, or - for standard input"),
		Annotations: kit.UsesOnly("output"),
		RunE: func(c *cobra.Command, args []string) error {
			from, err := keys.open(c.Context(), cli, args[0])
			if err != nil {
				return err
			}
			meter := startMeter(c.Context(), cli, "verifying the backup", "verified")
			content, err := restore.Verify(c.Context(), io.TeeReader(from, meter))
			meter.Stop()
			if err := errors.Join(err, from.Close()); err != nil {
				return err
			}
			return cli.PrintResult(content.Manifest, func(w io.Writer) { printManifest(w, content.Manifest) })
		},
	}
	keys.declareForReading(c.Flags())
	return c
}

const backupRestoreLong = `Create the data directory of a server from a backup. The directory must be empty or
missing. The server's unit gets the settings of the backup that it lacks, and access to
the backup destination. Without a unit, the settings are printed. Nothing is started.

As soon as their nodes report, instances from the backup are managed again, with the
same ids. Instances launched after the backup continue to run and are listed as UNKNOWN
with new ids: adopt or terminate them.`

const backupRestoreExamples = `  muster backup restore /srv/backup/muster.backup --passphrase-file backup.key \
    --data-dir /var/lib/muster-server`

func backupRestoreCommand(cli *kit.CLI) *cobra.Command {
	dir := server.DefaultDataDir
	var keys backupKeys
	c := &cobra.Command{
		Use: "restore FILE|s3://…|-", Short: "Create a server's data directory from a backup",
		Long: backupRestoreLong, Example: backupRestoreExamples,
		Args:        kit.ExactArgs(1, "a backup, or - for standard input"),
		Annotations: kit.UsesOnly("output"),
		RunE: func(c *cobra.Command, args []string) error {
			return restoreBackup(c.Context(), cli, args[0], dir, &keys)
		},
	}
	keys.declareForReading(c.Flags())
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(&dir, "data-dir", dir, "`DIRECTORY` to create for the server")
	})
	return c
}

func restoreBackup(ctx context.Context, cli *kit.CLI, path, dir string, keys *backupKeys) error {
	if err := refuseProjectName(path); err != nil {
		return err
	}
	from, err := keys.open(ctx, cli, path)
	if err != nil {
		return err
	}
	meter := startMeter(ctx, cli, "restoring into "+dir, "read")
	restored := findRestoredServer(ctx, cli, dir)
	o := restore.Options{
		Beside:           folderOf(path),
		Identity:         keys.identity,
		Progress:         meter,
		Settings:         restored.chooseSettings,
		ReadsDestination: restored.hasUnit,
	}
	content, err := restore.Into(ctx, io.TeeReader(from, meter), dir, o)
	meter.Stop()
	if err := errors.Join(err, from.Close()); err != nil {
		return err
	}
	if len(content.Lost) > 0 {
		cli.Notify("warning: the folder %s beside the backup lacks an intact copy of %s",
			content.Inventory.Pool, strings.Join(content.LostNames(), ", "))
	}
	restored.prepareMachine(ctx, content)
	m := content.Manifest
	if err := cli.PrintResult(m, func(w io.Writer) { printManifest(w, m) }); err != nil {
		return err
	}
	cli.Notify(
		"%s is restored. Start the server; instances launched after the backup become UNKNOWN: adopt or terminate "+
			"them.",
		dir)
	restored.printStartCommand()
	cli.Notify("Keys and join tokens that were revoked or used after the backup are valid again: " +
		"check muster key list and muster token list.")
	if len(m.ImagesLeftOut) > 0 {
		cli.Notify("Import these images again: %s", strings.Join(m.ImagesLeftOut, ", "))
	}
	return nil
}

// folderOf returns the directory or prefix of a backup that openBackup has opened, or nil for standard input.
func folderOf(path string) backup.Target {
	if path == "-" {
		return nil
	}
	place, _ := backup.Split(path)
	folder, _ := backup.OpenTarget(cmp.Or(place, filepath.Dir(path)))
	return folder
}

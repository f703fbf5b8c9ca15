package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/phrase"
	"github.com/muster-cloud/muster/internal/restore"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// BackupCommand returns `muster backup`.
func BackupCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("backup", "Back up and recover the cluster, or only its server",
		backupSetupCommand(cli), backupRecoverCommand(cli),
		backupCreateCommand(cli), backupListCommand(cli), backupShowCommand(cli), backupRestoreCommand(cli))
}

const backupCreateLong = `Write a backup of the running server to a file, or to standard output (-): the database,
the certificate authority, the server's ADMIN key and its encryption key; with --images,
the archives of images too.

The server stays available. An existing file is replaced once the new backup is complete
and verified. Anyone who can read a backup can take over the cluster and read its secrets:
encrypt it with --encrypt-to or --passphrase-file.`

const backupCreateExamples = `  muster backup create /srv/backup/muster.backup
  muster backup create - | ssh backup.example 'cat >muster.backup'`

func backupCreateCommand(cli *kit.CLI) *cobra.Command {
	var images bool
	var keys backupKeys
	c := &cobra.Command{
		Use: "create FILE|-", Short: "Write a backup of the running server",
		Long: backupCreateLong, Example: backupCreateExamples,
		Args:        kit.ExactArgs(1, "a file, or - for standard output"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return createBackup(c.Context(), cli, args[0], images, &keys)
		},
	}
	keys.declareForWriting(c.Flags())
	c.Flags().BoolVar(&images, "images", false, "include the archives of the server's images")
	return c
}

func createBackup(ctx context.Context, cli *kit.CLI, to string, images bool, keys *backupKeys) error {
	if to == "-" {
		if output.IsTerminal(cli.Std.Out) {
			return exit.UsageError("standard output is a terminal; give a file, or redirect the output")
		}
		m, _, err := keys.receive(ctx, cli, cli.Std.Out, images)
		if err != nil {
			return err
		}
		printManifest(cli.Std.Err, m)
		return nil
	}
	if place, _ := backup.Split(to); place != "" {
		return exit.UsageError("this command writes to a file or to standard output (-); " +
			"for backups in a bucket, run muster backup setup, or start the server with --backup-to")
	}
	switch info, err := os.Stat(to); {
	case err != nil: // a new file, or WriteFile reports why not
	case info.IsDir():
		return exit.UsageError("%s is a directory; give the name of a file, such as %s",
			output.Quote(to), filepath.Join(to, "muster.backup"))
	case !info.Mode().IsRegular():
		return exit.UsageError("%s is not a regular file; give the name of a file, or - for standard output",
			output.Quote(to))
	}
	file, err := filepath.EvalSymlinks(to) // replace the file that a link leads to, not the link
	if err != nil {
		file = to
	}
	var m *backup.Manifest
	var bytes int64
	err = backup.WriteFile(file, func(w io.Writer) (err error) {
		m, bytes, err = keys.receive(ctx, cli, w, images)
		return err
	})
	if err != nil {
		return err
	}
	if len(m.UploadsLeftOut) > 0 {
		cli.Notify("warning: %s was written (%s), but lacks the uploads of %s",
			to, output.FormatSize(bytes), output.FormatPaths(m.UploadsLeftOut))
	} else {
		cli.Notify("%s is complete: %s", to, output.FormatSize(bytes))
	}
	return cli.PrintResult(m, func(w io.Writer) { printManifest(w, m) })
}

// receiveBackup copies a backup from the server to a writer and verifies it.
func receiveBackup(ctx context.Context, cli *kit.CLI, to io.Writer, images bool) (*backup.Manifest, int64, error) {
	api, err := cli.Connect()
	if err != nil {
		return nil, 0, err
	}
	meter := startMeter(ctx, cli, "the server copies and verifies its database", "received")
	defer meter.Stop()
	from, err := api.OpenBackup(ctx, images)
	if err != nil {
		return nil, 0, err
	}
	m, err := backup.Read(io.TeeReader(from, io.MultiWriter(to, meter)), nil)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = model.Errorf(model.Unavailable, "the server ended the connection: see its log, and try again")
	}
	if err := errors.Join(err, from.Close()); err != nil {
		return nil, 0, fmt.Errorf("the backup is not complete and was not kept: %w", err)
	}
	return m, meter.bytes, nil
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
			m, err := server.VerifyBackup(c.Context(), io.TeeReader(from, meter))
			meter.Stop()
			if err := errors.Join(err, from.Close()); err != nil {
				return err
			}
			return cli.PrintResult(m, func(w io.Writer) { printManifest(w, m) })
		},
	}
	keys.declareForReading(c.Flags())
	return c
}

const backupRestoreLong = `Create the data directory of a server from a backup. The directory must be empty or
missing.

As soon as their nodes report, instances from the backup are managed again, with the
same ids. Instances launched after the backup continue to run and are listed as UNKNOWN
with new ids: adopt or terminate them.`

const backupRestoreExamples = `  muster backup restore /srv/backup/muster.backup --data-dir /var/lib/muster-server`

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
	from, err := keys.open(ctx, cli, path)
	if err != nil {
		return err
	}
	meter := startMeter(ctx, cli, "restoring into "+dir, "read")
	o := restore.Options{Beside: folderOf(path), Identity: keys.identity, Progress: meter}
	content, err := restore.Into(ctx, io.TeeReader(from, meter), dir, o)
	meter.Stop()
	if err := errors.Join(err, from.Close()); err != nil {
		return err
	}
	if len(content.Lost) > 0 {
		cli.Notify("warning: the folder %s beside the backup lacks an intact copy of %s",
			content.Inventory.Pool, strings.Join(content.LostNames(), ", "))
	}
	m := content.Manifest
	if err := cli.PrintResult(m, func(w io.Writer) { printManifest(w, m) }); err != nil {
		return err
	}
	cli.Notify(
		"%s is restored. Start the server; instances launched after the backup become UNKNOWN: adopt or terminate "+
			"them.",
		dir)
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

// openBackup opens a file, an object in a bucket, or standard input.
func openBackup(ctx context.Context, cli *kit.CLI, from string) (io.ReadCloser, error) {
	if from == "-" {
		return io.NopCloser(cli.Std.In), nil
	}
	if place, name := backup.Split(from); place != "" {
		target, err := backup.OpenTarget(place)
		if err != nil {
			return nil, err
		}
		return target.Open(ctx, name)
	}
	f, err := os.Open(from)
	if err != nil {
		return nil, exit.UsageError("the backup cannot be read: %w", err)
	}
	return f, nil
}

func printManifest(w io.Writer, m *backup.Manifest) {
	images := strings.Join(m.Images, ", ")
	if images == "" {
		images = "none"
	}
	if len(m.ImagesBeside) > 0 {
		images += " (in a folder beside the backup: " + strings.Join(m.ImagesBeside, ", ") + ")"
	}
	if len(m.ImagesLeftOut) > 0 {
		images += " (left out: " + strings.Join(m.ImagesLeftOut, ", ") + ")"
	}
	output.PrintFields(
		w, output.PaintNothing,
		"created", output.FormatTime(m.CreatedAt)+", "+phrase.Ago(time.Now(), m.CreatedAt)+" ago",
		"by", "muster "+m.Version,
		"cluster", m.Cluster, "revision", fmt.Sprint(m.Revision),
		"nodes", fmt.Sprint(m.Nodes), "instances", fmt.Sprint(m.Instances),
		"services", fmt.Sprint(m.Services), "images", images,
	)
	for _, service := range m.UploadsLeftOut {
		_, _ = fmt.Fprintf(w, "The backup lacks the upload of %s: upload the same files again.\n",
			output.OneLine(service))
	}
}

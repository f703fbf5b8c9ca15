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

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// BackupCommand returns `muster backup`.
func BackupCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("backup", "Back up and recover the cluster, or only its server",
		append(databaseCommands(cli), backupSetupCommand(cli), backupCreateCommand(cli), backupListCommand(cli),
			backupPruneCommand(cli))...)
}

const backupCreateLong = `Write a backup of the running server to a file, or to standard output (-): the database,
the certificate authority, the server's ADMIN key and its encryption key; with --images,
the archives of images too. It has no data of volumes, and no disks of instances.
muster backup setup also backs up the volumes.

The server stays available. An existing file is replaced once the new backup is complete
and verified.

Anyone who can read a backup can take over the cluster and read its secrets. So the backup
is encrypted with the cluster's backup key, unless you give --encrypt-to, --passphrase-file
or --plain. Without these flags, a cluster that has no backup key gets a plain backup.`

const backupCreateExamples = `  muster backup create /srv/backup/muster.backup
  muster backup create - | ssh backup.example 'cat >muster.backup'`

const serverOnly = "this backup has no data of volumes, and no disks of instances; muster backup setup backs up volumes"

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
		cli.Notify(serverOnly)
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
			to, phrase.Size(bytes), output.FormatPaths(m.UploadsLeftOut))
	} else {
		cli.Notify("%s has the server's state: %s", to, phrase.Size(bytes))
	}
	cli.Notify(serverOnly)
	return cli.PrintResult(m, func(w io.Writer) { printManifest(w, m) })
}

// receiveBackup copies a backup from the server to a writer and verifies it.
func receiveBackup(ctx context.Context, cli *kit.CLI, to io.Writer, images bool) (*backup.Manifest, int64, error) {
	api, err := cli.Connect()
	if err != nil {
		return nil, 0, err
	}
	meter := startMeter(ctx, cli, "the server is copying and verifying its database", "received")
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
	images := cmp.Or(strings.Join(m.Images, ", "), "none")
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

// refuseProjectName returns advice if the argument of `muster backup restore` is a plain name that no file has.
func refuseProjectName(name string) error {
	if name == "" || strings.HasPrefix(name, "-") || strings.ContainsAny(name, "/.") {
		return nil
	}
	if info, err := os.Stat(name); err == nil && !info.IsDir() {
		return nil
	}
	return exit.UsageError("this command restores a server from a file, and there is no file %s; %s",
		name, kit.RestoreAdvice(name))
}

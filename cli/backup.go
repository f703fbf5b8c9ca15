package cli

import (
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

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func (a *app) backupCommand() *cobra.Command {
	return group("backup", "Back up and restore a server",
		a.backupCreateCommand(), a.backupListCommand(), a.backupShowCommand(), a.backupRestoreCommand())
}

const backupCreateLong = `Write a backup of the running server to a file, or to standard output (-): the database,
the certificate authority and the server's ADMIN key; with --images, the archives of
images too.

The server stays available. An existing file is replaced once the new backup is complete
and verified. Anyone who can read a backup can take over the cluster: protect it.`

const backupCreateExamples = `  muster backup create /srv/backup/muster.backup
  muster backup create - | ssh backup.example 'cat >muster.backup'`

func (a *app) backupCreateCommand() *cobra.Command {
	var images bool
	c := &cobra.Command{
		Use: "create FILE|-", Short: "Write a backup of the running server",
		Long: backupCreateLong, Example: backupCreateExamples,
		Args: exactly(1, "a file, or - for standard output"),
		RunE: func(c *cobra.Command, args []string) error { return a.createBackup(c.Context(), args[0], images) },
	}
	c.Flags().BoolVar(&images, "images", false, "include the archives of the server's images")
	return c
}

func (a *app) createBackup(ctx context.Context, to string, images bool) error {
	if to == "-" {
		if isTerminal(a.std.Out) {
			return usageError("standard output is a terminal; give a file, or redirect the output")
		}
		m, _, err := a.receiveBackup(ctx, a.std.Out, images)
		if err != nil {
			return err
		}
		printManifest(a.std.Err, m)
		return nil
	}
	if place, _ := backup.Split(to); place != "" {
		return usageError("this command writes to a file or to standard output (-); " +
			"for backups in a bucket, start the server with --backup-to")
	}
	switch info, err := os.Stat(to); {
	case err != nil: // a new file, or WriteFile reports why not
	case info.IsDir():
		return usageError("%s is a directory; give the name of a file, such as %s",
			quote(to), filepath.Join(to, "muster.backup"))
	case !info.Mode().IsRegular():
		return usageError("%s is not a regular file; give the name of a file, or - for standard output", quote(to))
	}
	file, err := filepath.EvalSymlinks(to) // replace the file that a link leads to, not the link
	if err != nil {
		file = to
	}
	var m *backup.Manifest
	var bytes int64
	err = backup.WriteFile(file, func(w io.Writer) (err error) {
		m, bytes, err = a.receiveBackup(ctx, w, images)
		return err
	})
	if err != nil {
		return err
	}
	if len(m.UploadsLeftOut) > 0 {
		a.say("warning: %s was written (%s), but lacks the uploads of %s", to, size(bytes), somePaths(m.UploadsLeftOut))
	} else {
		a.say("%s is complete: %s", to, size(bytes))
	}
	return a.write(m, func(w io.Writer) { printManifest(w, m) })
}

// receiveBackup copies a backup from the server to a writer and verifies it.
func (a *app) receiveBackup(ctx context.Context, to io.Writer, images bool) (*backup.Manifest, int64, error) {
	api, err := a.connect()
	if err != nil {
		return nil, 0, err
	}
	meter := a.meter(ctx, "the server copies and verifies its database", "received")
	defer meter.stop()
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

func (a *app) backupShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show FILE|s3://…|-",
		Short: "Verify a backup and show its contents",
		Long:  backupShowLong,
		Args:  exactly(1, "a backup, or - for standard input"),
		RunE: func(c *cobra.Command, args []string) error {
			from, err := a.openBackup(c.Context(), args[0])
			if err != nil {
				return err
			}
			meter := a.meter(c.Context(), "verifying the backup", "verified")
			m, err := server.VerifyBackup(c.Context(), io.TeeReader(from, meter))
			meter.stop()
			if err := errors.Join(err, from.Close()); err != nil {
				return err
			}
			return a.write(m, func(w io.Writer) { printManifest(w, m) })
		},
	}
}

const backupRestoreLong = `Create the data directory of a server from a backup. The directory must be empty or
missing.

As soon as their nodes report, instances from the backup are managed again, with the
same ids. Instances launched after the backup continue to run and are listed as UNKNOWN
with new ids: adopt or terminate them.`

const backupRestoreExamples = `  muster backup restore /srv/backup/muster.backup --data-dir /var/lib/muster-server`

func (a *app) backupRestoreCommand() *cobra.Command {
	dir := server.DefaultDataDir
	c := &cobra.Command{
		Use: "restore FILE|s3://…|-", Short: "Create a server's data directory from a backup",
		Long: backupRestoreLong, Example: backupRestoreExamples,
		Args: exactly(1, "a backup, or - for standard input"),
		RunE: func(c *cobra.Command, args []string) error { return a.restoreBackup(c.Context(), args[0], dir) },
	}
	settings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(&dir, "data-dir", dir, "`DIRECTORY` to create for the server")
	})
	return c
}

func (a *app) restoreBackup(ctx context.Context, path, dir string) error {
	from, err := a.openBackup(ctx, path)
	if err != nil {
		return err
	}
	meter := a.meter(ctx, "restoring into "+dir, "read")
	m, err := server.RestoreBackup(ctx, io.TeeReader(from, meter), dir)
	meter.stop()
	if err := errors.Join(err, from.Close()); err != nil {
		return err
	}
	if err := a.write(m, func(w io.Writer) { printManifest(w, m) }); err != nil {
		return err
	}
	a.say(
		"%s is restored. Start the server; instances launched after the backup become UNKNOWN: adopt or terminate "+
			"them.",
		dir)
	a.say("Keys and join tokens that were revoked or used after the backup are valid again: " +
		"check muster key list and muster token list.")
	if len(m.ImagesLeftOut) > 0 {
		a.say("Import these images again: %s", strings.Join(m.ImagesLeftOut, ", "))
	}
	return nil
}

// openBackup opens a file, an object in a bucket, or standard input.
func (a *app) openBackup(ctx context.Context, from string) (io.ReadCloser, error) {
	if from == "-" {
		return io.NopCloser(a.std.In), nil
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
		return nil, usageError("the backup cannot be read: %w", err)
	}
	return f, nil
}

func printManifest(w io.Writer, m *backup.Manifest) {
	images := strings.Join(m.Images, ", ")
	if images == "" {
		images = "none"
	}
	if len(m.ImagesLeftOut) > 0 {
		images += " (left out: " + strings.Join(m.ImagesLeftOut, ", ") + ")"
	}
	fields(
		w, unpainted,
		"created", timestamp(m.CreatedAt)+", "+ago(time.Now(), m.CreatedAt)+" ago",
		"by", "muster "+m.Version,
		"cluster", m.Cluster, "revision", fmt.Sprint(m.Revision),
		"nodes", fmt.Sprint(m.Nodes), "instances", fmt.Sprint(m.Instances),
		"services", fmt.Sprint(m.Services), "images", images,
	)
	for _, service := range m.UploadsLeftOut {
		_, _ = fmt.Fprintf(w, "The backup lacks the upload of %s: upload the same files again.\n", oneLine(service))
	}
}

package cli

import (
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/server"
)

// backupFlags declares the settings of scheduled backups.
func backupFlags(f *pflag.FlagSet, o *server.BackupOptions) {
	f.StringVar(&o.To, "backup-to", "",
		"`PLACE` for scheduled backups: a directory or s3://BUCKET/PREFIX; if unset, there are none")
	f.DurationVar(&o.Every, "backup-every", o.Every, "interval between scheduled backups")
	f.IntVar(&o.Keep, "backup-keep", o.Keep, "number of scheduled backups to keep; older ones are deleted")
	f.BoolVar(&o.Images, "backup-images", false, "include image archives in scheduled backups")
}

const backupListLong = `List the scheduled backups in a directory or S3 bucket, newest first. A server with
--backup-to writes them there.`

func (a *app) backupListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list DIRECTORY|s3://…", Short: "List scheduled backups", Long: backupListLong,
		Args: exactly(1, "the place, as --backup-to of the server has it"),
		RunE: func(c *cobra.Command, args []string) error {
			target, err := backup.OpenTarget(args[0])
			if err != nil {
				return err
			}
			all, err := backup.List(c.Context(), target, "")
			if err != nil {
				return err
			}
			return a.write(all, func(w io.Writer) { printBackups(w, all) })
		},
	}
}

func printBackups(w io.Writer, all []backup.Stored) {
	now := time.Now()
	t := &table{whole: []int{0}}
	t.add("NAME", "AGE", "SIZE")
	for _, b := range all {
		age := ago(now, b.At)
		if b.At.After(now) {
			age = "in " + ago(b.At, now)
		}
		t.add(b.Name, age, size(b.Size))
	}
	t.print(w)
}

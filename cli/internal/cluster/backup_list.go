package cluster

import (
	"io"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/phrase"
)

const backupListLong = `List the scheduled backups in a directory or S3 bucket, newest first. A server writes
them there after muster backup setup, or with --backup-to.`

func backupListCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list DIRECTORY|s3://…", Short: "List scheduled backups", Long: backupListLong,
		Args:        kit.ExactArgs(1, "the place, as --backup-to of the server has it"),
		Annotations: kit.UsesOnly("output"),
		RunE: func(c *cobra.Command, args []string) error {
			target, err := backup.OpenTarget(args[0])
			if err != nil {
				return err
			}
			all, err := backup.List(c.Context(), target, "")
			if err != nil {
				return err
			}
			ofSetup, err := backup.ListServers(c.Context(), target)
			if err != nil {
				return err
			}
			for _, b := range ofSetup {
				b.Name = path.Join(backup.ServerFolder, b.Name)
				all = append(all, b)
			}
			slices.SortStableFunc(all, func(a, b backup.Stored) int { return b.At.Compare(a.At) })
			return cli.PrintResult(all, func(w io.Writer) { printBackups(w, all) })
		},
	}
}

func printBackups(w io.Writer, all []backup.Stored) {
	now := time.Now()
	t := &output.Table{Whole: []int{0}}
	t.AddRow("NAME", "AGE", "SIZE")
	for _, b := range all {
		age := phrase.Ago(now, b.At)
		if b.At.After(now) {
			age = "in " + phrase.Ago(b.At, now)
		}
		t.AddRow(b.Name, age, output.FormatSize(b.Size))
	}
	t.Print(w)
}

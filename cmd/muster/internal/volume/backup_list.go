package volume

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// backupListing is a run of volume list-backups.
type backupListing struct {
	cli   *kit.CLI
	api   *client.Client
	scan  bool
	line  string
	lines []model.VolumeBackupLine // at the place
}

func volumeListBackupsCommand(cli *kit.CLI) *cobra.Command {
	l := &backupListing{cli: cli}
	c := &cobra.Command{
		Use: "list-backups [VOLUME]", Short: "List the backups of a volume, or the newest one of each",
		RunE: func(c *cobra.Command, args []string) (err error) {
			if len(args) > 1 || l.line != "" && len(args) == 0 {
				return kit.ExactArgs(1, aVolume)(c, args)
			}
			if l.api, err = cli.Connect(); err != nil {
				return err
			}
			if len(args) == 1 {
				return l.listVolume(c.Context(), args[0])
			}
			return l.listAll(c.Context())
		},
	}
	c.Flags().BoolVar(&l.scan, "scan", false, "read the repositories first, for backups that this server does not know")
	c.Flags().StringVar(&l.line, "line", "", "also list another server's backups in the backup history with this `ID`")
	return c
}

// readLines reads the place. If it is away, the server's records are still worth listing.
func (l *backupListing) readLines(ctx context.Context) {
	if found, err := l.api.VolumeBackupPlace(ctx); err == nil {
		l.lines = found.Lines
	} else if model.CodeOf(err) != model.Forbidden {
		l.cli.Notify("the destination was not searched for further backups: %v", err)
	}
}

func (l *backupListing) scanVolume(ctx context.Context, name string) error {
	j, err := l.api.ScanBackupLine(ctx, name, l.line)
	if err == nil {
		_, err = await.VolumeJob(ctx, l.cli, l.api, j)
	}
	return err
}

// scanAll scans the volumes that have backups, according to the place or to the server.
func (l *backupListing) scanAll(ctx context.Context, records []*model.VolumeRecord) (err error) {
	var names []string
	for _, line := range l.lines {
		names = append(names, line.Volumes...)
	}
	if len(names) == 0 { // a scan would make the server forget all backups
		return model.Errorf(model.NotFound, "no backups were found at their destination: is it mounted?")
	}
	for _, o := range records {
		if len(o.Backups) > 0 {
			names = append(names, o.Name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		err = cmp.Or(err, l.scanVolume(ctx, name))
	}
	return err
}

func (l *backupListing) listAll(ctx context.Context) (failure error) {
	records, err := kit.Collect(l.api.AllVolumeRecords(ctx))
	if err != nil {
		return err
	}
	l.readLines(ctx)
	if l.scan {
		failure = l.scanAll(ctx, records)
		if records, err = kit.Collect(l.api.AllVolumeRecords(ctx)); err != nil {
			return err
		}
	}
	return cmp.Or(failure, l.cli.PrintResult(describe.WithTextDurations(records), func(w io.Writer) {
		describe.PrintVolumeRecords(w, records)
		l.printUnlisted(w, records, "")
	}))
}

func (l *backupListing) listVolume(ctx context.Context, name string) error {
	o, err := l.api.VolumeRecord(ctx, name)
	if err != nil {
		return err
	}
	l.readLines(ctx)
	hasIt := func(line model.VolumeBackupLine) bool { return slices.Contains(line.Volumes, name) }
	if l.scan || l.line != "" || o == nil && slices.ContainsFunc(l.lines, hasIt) {
		if err := l.scanVolume(ctx, name); err != nil {
			return err
		}
		if o, err = l.api.VolumeRecord(ctx, name); err != nil {
			return err
		}
	}
	if o == nil {
		return model.Errorf(model.NotFound,
			"the server knows no backup of a volume %s: see muster volume list-backups", output.Quote(name))
	}
	if l.scan && len(o.Backups) == 0 {
		l.cli.Notify("the destination has no backup of %s; if it is not mounted, mount it and scan again",
			name)
	}
	return l.cli.PrintResult(describe.WithTextDurations(o), func(w io.Writer) {
		output.PrintFields(w, l.cli.Painter(), "volume", o.Name, "app", o.App,
			"every", describe.BackupInterval(o.Every),
			"last failure", o.Failure, "verified", describe.VerificationText(o.Verification),
			"kept copies", describe.KeptText(o))
		_, _ = fmt.Fprintln(w)
		l.printBackups(w, o.Backups)
		l.printUnlisted(w, []*model.VolumeRecord{o}, name)
	})
}

func (l *backupListing) printBackups(w io.Writer, backups []model.VolumeBackup) {
	t := &output.Table{Whole: []int{0, 1}}
	t.AddRow("BACKUP", "DATA AS OF", "AGE", "SIZE", "NOTE")
	for _, b := range backups {
		size, note := "", ""
		if b.Size > 0 {
			size = fmt.Sprintf("%.1f MiB", float64(b.Size)/(1<<20))
		}
		isAncestor := func(line model.VolumeBackupLine) bool { return line.Ancestor && line.ID == b.Line }
		switch {
		case b.Foreign:
			note = "by another server, in history " + b.Line
		case b.Former:
			note = "of a previous volume"
		case slices.ContainsFunc(l.lines, isAncestor):
			note = "inherited from history " + b.Line
		}
		t.AddRow(b.ID, output.FormatTime(b.At), phrase.Ago(time.Now(), b.At), size, withMarks(note, b))
	}
	t.Print(w)
}

// withMarks adds to a note what is special about the making or the state of a backup.
func withMarks(note string, b model.VolumeBackup) string {
	if b.Damaged {
		note += "; damaged"
	}
	if b.Unpaused {
		note += "; made without a pause"
	}
	if b.UploadedInPause {
		note += "; uploaded during the pause, for lack of disk space"
	}
	return strings.TrimPrefix(note, "; ")
}

// printUnlisted prints the repositories at the place of which the records say nothing; only: those of one volume.
func (l *backupListing) printUnlisted(w io.Writer, records []*model.VolumeRecord, only string) {
	listed := map[[2]string]bool{}
	for _, o := range records {
		for _, b := range o.Backups {
			listed[[2]string{o.Name, cmp.Or(b.Line, "first")}] = true
		}
	}
	t, example := &output.Table{Whole: []int{0, 1}}, ""
	t.AddRow("VOLUME", "HISTORY", "MADE BY", "LAST WRITE")
	for _, line := range l.lines {
		by := "another server"
		if line.Own || line.Ancestor {
			by = "this cluster"
		}
		for _, name := range line.Volumes {
			if !listed[[2]string{name, line.ID}] && cmp.Or(only, name) == name {
				t.AddRow(name, line.ID, by, output.FormatOptionalTime(line.WrittenAt))
				example = cmp.Or(example, name+" --line "+output.OneLine(line.ID))
			}
		}
	}
	if example != "" {
		_, _ = fmt.Fprintf(w, "\nThe destination has more backups; see muster volume list-backups %s\n", example)
		t.Print(w)
	}
}

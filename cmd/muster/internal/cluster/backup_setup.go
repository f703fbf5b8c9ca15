package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const backupSetupLong = `Back up the cluster to one destination from now on: the server with its settings, images
and files after each change, and all volumes daily, unless they have their own schedule.
The command makes the first backup, and prints what to keep outside of the cluster.
It can be repeated, also without DESTINATION, and keeps the key. To replace the key, give
an empty DESTINATION and --new-key.

Files outside of volumes have no backup: the disks of instances, and absolute bind mounts.

DESTINATION is a directory of the server, or s3://BUCKET/PREFIX?endpoint=URL&region=NAME. For a
bucket, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: the server stores them. Each
machine with volumes needs restic.`

const backupSetupExamples = `  muster backup setup /mnt/backups/muster --at 04:30
  muster backup setup 's3://backups/muster?endpoint=https://s3.example'`

// statusPoll is the time between two queries for the progress of a backup or recovery.
const statusPoll = 500 * time.Millisecond

func backupSetupCommand(cli *kit.CLI) *cobra.Command {
	var at string
	var newKey bool
	c := &cobra.Command{
		Use: "setup [DESTINATION]", Short: "Back up the server and all volumes from now on",
		Long: backupSetupLong, Example: backupSetupExamples,
		Args:        kit.MaximumArgs(1, "a directory or an s3:// URL"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return setUpBackups(c.Context(), cli, strings.Join(args, ""), at, newKey)
		},
	}
	c.Flags().StringVar(&at, "at", "",
		"`TIME` of the daily backups in this computer's time zone; if unset, the present one, or 03:00 at first")
	c.Flags().BoolVar(&newKey, "new-key", false, "replace the key; this needs a DESTINATION without backups")
	return c
}

// describePlace returns a place as a server needs it, which lacks the variables of this command.
func describePlace(cli *kit.CLI, place string) (in model.SetVolumeBackupTargetInput, err error) {
	at, err := url.Parse(place)
	if err != nil || at.Scheme != "s3" {
		if filepath.IsAbs(place) {
			place = filepath.Clean(place)
		}
		return model.SetVolumeBackupTargetInput{Place: place}, nil
	}
	variable := func(name string) string {
		value, _ := cli.Std.LookupEnv("AWS_" + name)
		return value
	}
	complete := func(setting, value string) {
		if value != "" && !at.Query().Has(setting) {
			at.RawQuery = strings.TrimPrefix(at.RawQuery+"&"+setting+"="+value, "&")
		}
	}
	complete("endpoint", cmp.Or(variable("ENDPOINT_URL_S3"), variable("ENDPOINT_URL")))
	complete("region", cmp.Or(variable("REGION"), variable("DEFAULT_REGION")))
	in.Place = at.String()
	if at.Query().Has("credentials") {
		return in, nil
	}
	if variable("SESSION_TOKEN") != "" {
		return in, exit.UsageError("credentials with AWS_SESSION_TOKEN expire; give the server an access key of its own")
	}
	in.AccessKeyID, in.SecretAccessKey = variable("ACCESS_KEY_ID"), variable("SECRET_ACCESS_KEY")
	return in, nil
}

func setUpBackups(ctx context.Context, cli *kit.CLI, place, at string, newKey bool) error {
	if _, err := time.Parse("15:04", at); err != nil && at != "" {
		return exit.UsageError("--at %s is not a time of day; give one such as 03:00", output.Quote(at))
	}
	in, err := describePlace(cli, place)
	if err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	before, err := api.BackupStatus(ctx)
	if err != nil {
		return err
	}
	if place == "" && before.Place == "" {
		return errNoPlace()
	}
	if newKey && before.Place != "" {
		if err := printPreviousKey(ctx, cli, api, before.Place); err != nil {
			return err
		}
	}
	key, err := api.SetUpBackupsAt(ctx,
		model.SetUpBackupsInput{SetVolumeBackupTargetInput: in, At: at, TimeZone: localZone(cli), NewKey: newKey})
	if err != nil {
		return printCommandsOf(cli, err)
	}
	progress := output.StartProgress(ctx, cli.Std.Err, "backing up the server")
	status, err := followStatus(ctx, api, func(s *model.BackupStatus) bool {
		if s.Activity != "" {
			progress.Show("backing up " + s.Activity)
		}
		return s.Activity == ""
	})
	progress.Stop()
	if err != nil {
		cli.Notify("The backup continues on the server. Run this command again for its result and the key.")
		return err
	}
	moved := before.Place != "" && before.Place != status.Place && !newKey
	result := setupResult{status, key}
	result.Place = cmp.Or(in.Place, status.Place) // with its endpoint, also if a flag of the server sets it
	if err := cli.PrintResult(result, result.print); err != nil {
		return err
	}
	if moved {
		cli.Notify("warning: %s gets no more backups: replace it in your notes", before.Place)
	}
	return reportGaps(cli, status)
}

// printPreviousKey comes before the replacement, after which the server no longer has that key.
func printPreviousKey(ctx context.Context, cli *kit.CLI, api *client.Client, place string) error {
	key, err := api.RevealVolumeBackupKey(ctx, "it is being replaced")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(cli.Std.Err, "Earlier backups and undo points need these, so keep them too:\n"+
		"  previous destination: %s\n  previous key:         %s\n\n", output.OneLine(place), output.OneLine(key))
	return err
}

func errNoPlace() error {
	return exit.UsageError("this cluster has no backup destination yet: name a directory or an s3:// URL")
}

// printCommandsOf prints an error whose further lines are commands, so that they can be copied. It returns others.
func printCommandsOf(cli *kit.CLI, err error) error {
	sentence, commands, found := strings.Cut(err.Error(), "\n")
	if !found || model.CodeOf(err) != model.Invalid {
		return err
	}
	_, _ = fmt.Fprintf(cli.Std.Err, "muster: %s:\n\n", output.OneLine(sentence))
	for line := range strings.SplitSeq(commands, "\n") {
		_, _ = fmt.Fprintln(cli.Std.Err, "  "+output.OneLine(line))
	}
	return exit.Status(exit.CodeOf(err))
}

// followStatus returns the first status that ends the wait. It outlasts a restart of the server.
func followStatus(
	ctx context.Context, api *client.Client, ends func(*model.BackupStatus) bool,
) (*model.BackupStatus, error) {
	const patience = 2 * time.Minute
	answered := time.Now()
	for {
		status, err := api.BackupStatus(ctx)
		switch {
		case err == nil && ends(status):
			return status, nil
		case err == nil:
			answered = time.Now()
		case model.CodeOf(err) != model.Unavailable || time.Since(answered) > patience:
			return nil, err
		}
		if !delay.Sleep(ctx, statusPoll) {
			return nil, ctx.Err()
		}
	}
}

type setupResult struct {
	*model.BackupStatus
	Key string `json:"key"`
}

func (r setupResult) print(w io.Writer) {
	t := &output.Table{Whole: []int{0}}
	t.AddRow("PART", "SIZE", "PAUSE", "BACKUP")
	if r.Server != nil && r.Failure == "" {
		t.AddRow("server", phrase.Size(r.Server.Size), "-", "complete")
		files := "complete"
		if r.LacksFiles {
			files = "incomplete"
		}
		t.AddRow("images and files", phrase.Size(r.FilesSize), "-", files)
	}
	for _, o := range r.Volumes {
		switch {
		case !o.Scheduled:
			t.AddRow("volume "+o.Name, "-", "-", "turned off")
		case o.At == nil || o.Failure != "":
			t.AddRow("volume "+o.Name, "-", "-", "failed")
		default:
			t.AddRow("volume "+o.Name, phrase.Size(o.Size), phrase.Span(o.Paused.Round(time.Millisecond)), "complete")
		}
	}
	t.Print(w)
	_, _ = fmt.Fprintln(w, "Left out: the disks of instances that are not persistent, and absolute bind mounts.")
	r.printSchedule(w)
	if r.Room != nil {
		_, _ = fmt.Fprintf(w, "The destination has %s free.\n", phrase.Size(*r.Room))
	}
	_, _ = fmt.Fprintf(w, "\nKeep these outside of the cluster. Without the key, nobody can read the backups.\n"+
		"  destination: %s\n  key:         %s\n", r.Place, output.OneLine(r.Key))
	if !filepath.IsAbs(r.Place) {
		_, _ = fmt.Fprintln(w, "  and the credentials of the bucket")
	}
	_, _ = fmt.Fprintf(w, "\nOn a blank machine with muster and restic, this restores server, apps and volumes:\n  %s\n",
		phrase.Words([]string{"muster", "backup", "recover", r.Place}))
	_, _ = fmt.Fprintf(w, "Or from your own computer, on any blank machine:\n  muster init USER@HOST --recover %s\n",
		phrase.Words([]string{r.Place}))
}

func (r setupResult) printSchedule(w io.Writer) {
	for _, o := range r.Volumes {
		if o.Scheduled && o.Caution != "" {
			_, _ = fmt.Fprintf(w, "%s: %s\n", o.Name, output.OneLine(o.Caution))
		}
	}
	if r.DailyAt != "" {
		_, _ = fmt.Fprintf(w, "Volumes are backed up daily at %s, which pauses their apps; --at changes the time.\n",
			output.OneLine(r.DailyAt))
	} else {
		_, _ = fmt.Fprintln(w, "Volumes are backed up every 24 h, which pauses their apps; --at sets a time.")
	}
	if r.TestsDownload > 0 {
		_, _ = fmt.Fprintf(w,
			"Test restores download about %s a day from the destination; verify_every changes how often.\n",
			phrase.Size(r.TestsDownload))
	}
}

// reportGaps prints the warnings of a first backup, and fails if a part of it has failed.
func reportGaps(cli *kit.CLI, status *model.BackupStatus) error {
	for _, warning := range status.Warnings {
		cli.Notify("warning: %s", warning)
	}
	var failures []string
	if status.Failure != "" {
		failures = append(failures, "the server: "+status.Failure)
	}
	for _, o := range status.Volumes {
		if o.Scheduled && (o.At == nil || o.Failure != "") {
			failures = append(failures, "the volume "+o.Name+": "+cmp.Or(o.Failure, "see muster volume jobs"))
		}
	}
	for _, failure := range failures {
		cli.Notify("not backed up: %s", failure)
	}
	if len(failures) > 0 {
		return errors.New("backups are set up, but this one is incomplete: correct that, and run the command again")
	}
	return nil
}

// localZone returns the name of this computer's time zone. If that has none, it returns a zone with the nearest offset.
func localZone(cli *kit.CLI) string {
	name, isSet := cli.Std.LookupEnv("TZ")
	if !isSet {
		name, _ = os.Readlink("/etc/localtime")
	}
	name = strings.TrimPrefix(name, ":")
	if _, below, found := strings.Cut(name, "zoneinfo/"); found {
		name = below
	}
	isName := name != "" && !strings.HasPrefix(strings.ToLower(name), "local")
	if _, err := time.LoadLocation(name); err == nil && isName {
		return strings.TrimPrefix(name, "posix/")
	}
	_, offset := time.Now().Zone()
	hours := (time.Duration(offset) * time.Second).Round(time.Hour) / time.Hour
	if hours == 0 {
		return "UTC"
	}
	return fmt.Sprintf("Etc/GMT%+d", -int(hours)) // these names have the opposite sign
}

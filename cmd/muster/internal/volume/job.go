package volume

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// DeclareDetachFlag adds --detach to a command that starts a job.
func DeclareDetachFlag(c *cobra.Command, detach *bool) {
	c.Flags().BoolVar(detach, "detach", false, "do not wait; muster volume jobs shows the progress")
}

// runJob starts a job for a volume, waits for it unless detach is set, and prints the outcome.
func runJob(
	ctx context.Context, cli *kit.CLI, detach bool,
	start func(*client.Client, context.Context, string) (*model.VolumeJob, error), name string,
) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	j, err := start(api, ctx, name)
	if err != nil {
		return err
	}
	j, err = finishJob(ctx, cli, api, j, detach)
	if j.Kind == model.RestoreJob && j.Status == model.JobSucceeded {
		noteWayBack(ctx, cli, api, j)
	}
	return err
}

// finishJob waits for a job unless detach is set, prints it, and returns its last known state.
func finishJob(
	ctx context.Context, cli *kit.CLI, api *client.Client, j *model.VolumeJob, detach bool,
) (*model.VolumeJob, error) {
	if detach {
		return j, cli.PrintResult(WithTextDurations(j), func(w io.Writer) { printJobs(cli, w, []*model.VolumeJob{j}) })
	}
	j, err := AwaitJob(ctx, cli, api, j)
	if !j.Ended() {
		return j, err
	}
	return j, errors.Join(err, cli.PrintResult(WithTextDurations(j), func(w io.Writer) {
		PrintJobOutcome(ctx, w, api, j)
	}))
}

// AwaitJob prints each step of a job, and returns its last known state. It returns a *WaitError if the job fails.
func AwaitJob(ctx context.Context, cli *kit.CLI, api *client.Client, j *model.VolumeJob) (*model.VolumeJob, error) {
	for last := ""; !j.Ended(); {
		step := fmt.Sprintf("%s on %s: %s", j.ID, j.Node, output.OneLine(j.StatusReason))
		if step != last && j.StatusReason != "" {
			cli.Notify("%s", step)
		}
		last = step
		next, err := kit.PollAgain(ctx, j, func() (*model.VolumeJob, error) { return api.VolumeJob(ctx, j.ID) })
		if err != nil {
			if ctx.Err() != nil {
				cli.Notify("%s continues; to cancel it, run muster volume cancel %[1]s", j.ID)
			}
			return j, err
		}
		j = next
	}
	if j.IsWithdrawn() {
		return j, &exit.WaitError{Text: j.StatusReason}
	}
	if j.Status == model.JobFailed && j.Kind == model.RestoreJob && j.ReasonCode == model.BecauseTaskFailed {
		cli.Notify("the backup may be damaged: muster volume verify %s tests the newest one, and muster volume "+
			"list-backups %[1]s lists the others", j.Volumes[0].Name)
	}
	if j.Status == model.JobFailed {
		return j, &exit.WaitError{Text: fmt.Sprintf("%s has failed: %s", j.ID, j.StatusReason)}
	}
	return j, nil
}

// PrintJobOutcome prints what a job has achieved for each volume.
func PrintJobOutcome(ctx context.Context, w io.Writer, api *client.Client, j *model.VolumeJob) {
	for _, o := range j.Volumes {
		switch {
		case j.Kind == model.BackupJob && o.Backup != "":
			_, _ = fmt.Fprintf(w, "%s: backup %s, as of %s%s\n",
				o.Name, o.Backup, output.FormatOptionalTime(o.DataAt), pauseText(j))
		case j.Status != model.JobSucceeded:
		case j.Kind == model.VerifyJob:
			_, _ = fmt.Fprintf(w, "%s: %s\n", o.Name, testedText(ctx, api, j, o))
		case j.Kind == model.ImportJob:
			_, _ = fmt.Fprintf(w, "%s: imported on %s\n", o.As, j.Node)
			printKept(ctx, w, api, o)
		case j.Kind == model.RestoreJob:
			_, _ = fmt.Fprintf(w, "%s: restored on %s from backup %s; the data is as of %s, %s ago\n",
				o.As, j.Node, o.Backup, output.FormatOptionalTime(o.DataAt), phrase.Ago(time.Now(), *o.DataAt))
			printKept(ctx, w, api, o)
		}
		if o.Caution != "" && (j.Status == model.JobSucceeded || j.Kind == model.BackupJob) {
			_, _ = fmt.Fprintf(w, "%s: %s\n", cmp.Or(o.As, o.Name), output.OneLine(o.Caution))
		}
	}
}

// testedText returns the result of a successful test restore for one volume, whose app may have passed while another
// one of its project has not.
func testedText(ctx context.Context, api *client.Client, j *model.VolumeJob, o model.JobVolume) string {
	took := j.EndedAt.Sub(*j.StartedAt)
	if j.StatusReason != "" {
		record, _ := api.VolumeRecord(ctx, o.Name) // without it, the job's result stands
		if record != nil && record.Verification != nil && record.Verification.Checked {
			return restorableText(o.DataAt, took, true, "") + " (in its project: " + output.OneLine(j.StatusReason) + ")"
		}
	}
	return restorableText(o.DataAt, took, j.AppID != "", j.StatusReason)
}

func pauseText(j *model.VolumeJob) string {
	if j.Paused == 0 {
		return ""
	}
	unit := 100 * time.Millisecond
	if j.Paused < time.Second {
		unit = time.Millisecond
	}
	return "; writers were paused for " + j.Paused.Round(unit).String()
}

// printKept names the volumes that a restore has replaced.
func printKept(ctx context.Context, w io.Writer, api *client.Client, o model.JobVolume) {
	record, _ := api.VolumeRecord(ctx, o.As) // list-backups names them too
	if record == nil {
		return
	}
	for _, kept := range record.Kept {
		if kept.Name == o.KeptAs {
			_, _ = fmt.Fprintf(w, "%s: the previous volume on %s is kept as %s\n", o.As, kept.Node, kept.Name)
		}
	}
}

func volumeJobsCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "jobs", Short: "List running and recent backups, restores and test restores",
		Args: kit.ExactArgs(0, "no arguments"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			jobs, err := kit.Collect(api.AllVolumeJobs(c.Context()))
			if err != nil {
				return err
			}
			return cli.PrintResult(WithTextDurations(jobs), func(w io.Writer) { printJobs(cli, w, jobs) })
		}),
	}
}

func volumeCancelCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "cancel JOB", Short: "Cancel a backup, restore or test restore",
		Args: kit.ExactArgs(1, "an id from muster volume jobs"),
		RunE: func(c *cobra.Command, args []string) error {
			return runJob(c.Context(), cli, true, (*client.Client).CancelVolumeJob, args[0])
		},
	}
}

func printJobs(cli *kit.CLI, w io.Writer, jobs []*model.VolumeJob) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("ID", "KIND", "STATUS", "NODE", "VOLUMES", "AGE", "REASON")
	for _, j := range jobs {
		names := make([]string, len(j.Volumes))
		for k, o := range j.Volumes {
			names[k] = o.Name
		}
		t.AddRow(j.ID, string(j.Kind), string(j.Status), string(j.Node),
			strings.Join(slices.Compact(names), " "), phrase.Ago(time.Now(), j.CreatedAt), j.StatusReason)
	}
	t.Print(w)
}

// WithTextDurations returns a value whose durations are text, as in the API.
func WithTextDurations(value any) json.Marshaler { return asInAPI{value} }

type asInAPI struct{ value any }

func (v asInAPI) MarshalJSON() ([]byte, error) { return operations.Marshal(v.value) }

package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// jobPoll is the interval at which a wait asks for a job.
const jobPoll = 250 * time.Millisecond

func detachFlag(c *cobra.Command, detach *bool) {
	c.Flags().BoolVar(detach, "detach", false, "do not wait; muster volume jobs shows the progress")
}

// runJob starts a job for a volume, waits for it unless detach is set, and prints the outcome.
func (a *app) runJob(
	ctx context.Context, detach bool,
	start func(*client.Client, context.Context, string) (*model.VolumeJob, error), name string,
) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	j, err := start(api, ctx, name)
	if err != nil {
		return err
	}
	if detach {
		return a.write(inJSON(j), func(w io.Writer) { a.printJobs(w, []*model.VolumeJob{j}) })
	}
	j, err = a.awaitJob(ctx, api, j)
	if !j.Ended() {
		return err
	}
	return errors.Join(err, a.write(inJSON(j), func(w io.Writer) { printOutcome(ctx, w, api, j) }))
}

// awaitJob prints each step of a job, and returns its last known state. It returns a *waitError if the job fails.
func (a *app) awaitJob(ctx context.Context, api *client.Client, j *model.VolumeJob) (*model.VolumeJob, error) {
	for last := ""; !j.Ended(); {
		if j.StatusReason != last {
			a.say("%s on %s: %s", j.ID, j.Node, oneLine(j.StatusReason))
		}
		last = j.StatusReason
		select {
		case <-ctx.Done():
			a.say("%s continues; to end it, run muster volume cancel %[1]s", j.ID)
			return j, ctx.Err()
		case <-time.After(jobPoll):
		}
		if next, err := api.VolumeJob(ctx, j.ID); err == nil {
			j = next
		} else if model.CodeOf(err) != model.Unavailable && ctx.Err() == nil {
			return j, err
		}
	}
	if j.Status == model.JobFailed {
		return j, &waitError{fmt.Sprintf("%s has failed: %s", j.ID, j.StatusReason)}
	}
	return j, nil
}

// printOutcome prints what a job has achieved for each volume.
func printOutcome(ctx context.Context, w io.Writer, api *client.Client, j *model.VolumeJob) {
	for _, o := range j.Volumes {
		switch {
		case j.Kind == model.BackupJob && o.Backup != "":
			_, _ = fmt.Fprintf(w, "%s: backup %s, as of %s%s\n", o.Name, o.Backup, moment(o.DataAt), pauseText(j))
		case j.Status != model.JobSucceeded:
		case j.Kind == model.VerifyJob:
			took := j.EndedAt.Sub(*j.StartedAt)
			_, _ = fmt.Fprintf(w, "%s: %s\n", o.Name, restorableText(o.DataAt, took, j.AppID != ""))
		case j.Kind == model.RestoreJob:
			_, _ = fmt.Fprintf(w, "%s: restored on %s from backup %s; the data is as of %s, %s ago\n",
				o.As, j.Node, o.Backup, moment(o.DataAt), ago(time.Now(), *o.DataAt))
			printKept(ctx, w, api, o)
		}
	}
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
			_, _ = fmt.Fprintf(w, "%s: the former volume on %s is kept as %s\n", o.As, kept.Node, kept.Name)
		}
	}
}

func (a *app) volumeJobsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "jobs", Short: "List running and recent backups, restores and verifications",
		Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			jobs, err := collect(api.AllVolumeJobs(c.Context()))
			if err != nil {
				return err
			}
			return a.write(inJSON(jobs), func(w io.Writer) { a.printJobs(w, jobs) })
		},
	}
}

func (a *app) volumeCancelCommand() *cobra.Command {
	return &cobra.Command{
		Use: "cancel JOB", Short: "Cancel a backup, restore or verification", Args: exactly(1, "the id of a job"),
		RunE: func(c *cobra.Command, args []string) error {
			return a.runJob(c.Context(), true, (*client.Client).CancelVolumeJob, args[0])
		},
	}
}

func (a *app) printJobs(w io.Writer, jobs []*model.VolumeJob) {
	t := &table{paint: a.painter(), whole: []int{0, 1, 2}}
	t.add("ID", "KIND", "STATUS", "NODE", "VOLUMES", "AGE", "REASON")
	for _, j := range jobs {
		names := make([]string, len(j.Volumes))
		for k, o := range j.Volumes {
			names[k] = o.Name
		}
		t.add(j.ID, string(j.Kind), string(j.Status), string(j.Node), strings.Join(names, " "),
			ago(time.Now(), j.CreatedAt), j.StatusReason)
	}
	t.print(w)
}

// inJSON returns a value whose durations are text, as in the API.
func inJSON(value any) json.Marshaler { return asInAPI{value} }

type asInAPI struct{ value any }

func (v asInAPI) MarshalJSON() ([]byte, error) { return operations.Marshal(v.value) }

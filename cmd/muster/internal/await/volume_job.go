package await

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// DeclareDetachFlag adds --detach to a command that starts a job.
func DeclareDetachFlag(c *cobra.Command, detach *bool) {
	c.Flags().BoolVar(detach, "detach", false, "do not wait; muster volume jobs shows the progress")
}

// VolumeJob prints each step of a job, and returns its last known state. It returns a *WaitError if the job fails.
func VolumeJob(ctx context.Context, cli *kit.CLI, api *client.Client, j *model.VolumeJob) (*model.VolumeJob, error) {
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

// VolumeJobs replaces each job by its last known state.
func VolumeJobs(ctx context.Context, cli *kit.CLI, api *client.Client, jobs []model.VolumeJob) (failure error) {
	for k := range jobs {
		j, err := VolumeJob(ctx, cli, api, &jobs[k])
		if !j.Ended() {
			return err
		}
		jobs[k] = *j
		failure = errors.Join(failure, err)
	}
	return failure
}

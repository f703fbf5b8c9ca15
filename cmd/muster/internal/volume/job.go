package volume

import (
	"context"
	"errors"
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
		return j, cli.PrintResult(describe.WithTextDurations(j), func(w io.Writer) {
			printJobs(cli, w, []*model.VolumeJob{j})
		})
	}
	j, err := await.VolumeJob(ctx, cli, api, j)
	if !j.Ended() {
		return j, err
	}
	return j, errors.Join(err, cli.PrintResult(describe.WithTextDurations(j), func(w io.Writer) {
		describe.PrintJobOutcome(ctx, w, api, j)
	}))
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
			return cli.PrintResult(describe.WithTextDurations(jobs), func(w io.Writer) { printJobs(cli, w, jobs) })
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

package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/schedule"
	"github.com/muster-cloud/muster/model"
)

const runLong = `Run a job now, print its output and wait until it finishes, including retries. The command
fails unless the run succeeds. If you interrupt it, the run continues: muster job cancel
stops that. With -o json or yaml, only the result is printed.`

func runCommand(cli *kit.CLI) *cobra.Command {
	var detach bool
	command := &cobra.Command{
		Use:         "run JOB",
		Short:       "Run a job now, and wait until it finishes",
		Long:        runLong,
		Args:        kit.ExactArgs(1, jobArgument),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			run, err := api.RunJob(c.Context(), args[0])
			if err != nil {
				return err
			}
			if !detach {
				return followRun(c.Context(), cli, api, run)
			}
			return cli.PrintResult(run, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "run %d is requested; see muster job logs -f %s\n", run.Number, run.Job)
			})
		}),
	}
	command.Flags().BoolVarP(&detach, "detach", "d", false, "return at once")
	return command
}

// followRun prints the output of a run and its result.
func followRun(ctx context.Context, cli *kit.CLI, api *client.Client, run *model.JobRun) error {
	run, err := awaitRun(ctx, cli, api, run, func(r *model.JobRun) bool { return r.Attempts > 0 })
	if err != nil {
		return err
	}
	if cli.Format == output.AsTable && run.Attempts > 0 {
		err := api.JobLogs(ctx, run.Job, run.Number, client.LogOptions{Follow: true}, (&logPrinter{CLI: cli}).print)
		if err != nil && ctx.Err() == nil {
			cli.Notify("the run continues, but its output cannot be read: %v", err)
		}
	}
	if run, err = awaitRun(ctx, cli, api, run, func(*model.JobRun) bool { return false }); err != nil {
		return err
	}
	if err := cli.PrintResult(run, func(io.Writer) {}); err != nil {
		return err
	}
	if run.Status != model.RunSucceeded {
		return errors.New(describeRun(run))
	}
	cli.Notify("run %d of %s has succeeded after %s", run.Number, run.Job, formatDuration(run))
	return nil
}

// awaitRun returns a run when it has ended or reached a state, and says what it waits for.
func awaitRun(
	ctx context.Context, cli *kit.CLI, api *client.Client, run *model.JobRun, reached func(*model.JobRun) bool,
) (*model.JobRun, error) {
	pauses := delay.Backoff{First: 50 * time.Millisecond, Max: time.Second}
	for run.EndedAt == nil && !reached(run) && delay.Sleep(ctx, pauses.Next()) {
		runs, err := api.JobRuns(ctx, run.Job)
		k := slices.IndexFunc(runs, func(r model.JobRun) bool { return r.Number == run.Number })
		switch {
		case model.CodeOf(err) == model.Unavailable: // the run outlasts a restart of the server
			continue
		case err != nil:
			return nil, err
		case k < 0:
			return nil, model.Errorf(model.NotFound, "run %d of %s is no longer in its history", run.Number, run.Job)
		case runs[k].Status == model.RunWaiting && runs[k].StatusReason != run.StatusReason:
			cli.Notify("%s", describeRun(&runs[k]))
		}
		run = &runs[k]
	}
	return run, ctx.Err()
}

func describeRun(run *model.JobRun) string {
	text := fmt.Sprintf("run %d of %s is %s: %s", run.Number, run.Job, run.Status, run.StatusReason)
	return output.OneLine(strings.TrimSuffix(text, ": "))
}

func formatDuration(run *model.JobRun) string {
	if run.StartedAt == nil {
		return ""
	}
	end := cmp.Or(run.EndedAt, new(time.Now()))
	return output.FormatDuration(max(end.Sub(*run.StartedAt), 0).Round(time.Second))
}

func historyCommand(cli *kit.CLI) *cobra.Command {
	var zone string
	read := func(api *client.Client, ctx context.Context, name string) ([]model.JobRun, error) {
		j, err := api.Job(ctx, name)
		if err != nil {
			return nil, err
		}
		zone = j.TimeZone
		return api.JobRuns(ctx, name)
	}
	return &cobra.Command{
		Use:   "history JOB",
		Short: "List the last 50 runs of a job, newest first",
		Args:  kit.ExactArgs(1, jobArgument),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, read, args[0], func(w io.Writer, runs []model.JobRun) {
				t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2, 3, 4}}
				t.AddRow("RUN", "DUE", "STATUS", "TOOK", "ATTEMPTS", "NODE", "BY", "REASON")
				for _, run := range runs {
					status := string(run.Status)
					if run.Times > 1 {
						status += fmt.Sprintf(" (%d times)", run.Times)
					}
					t.AddRow(strconv.Itoa(run.Number), schedule.Format(run.DueAt, zone), status, formatDuration(&run),
						output.FormatPositive(run.Attempts), string(run.NodeID), cmp.Or(run.Actor, "schedule"),
						run.StatusReason)
				}
				t.Print(w)
			})
		},
	}
}

func cancelCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "cancel JOB",
		Short:       "Stop the unfinished runs of a job; its schedule continues",
		Args:        kit.ExactArgs(1, jobArgument),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			cancel := (*client.Client).CancelJob
			return kit.PrintCall(c.Context(), cli, cancel, args[0], func(w io.Writer, runs []model.JobRun) {
				for _, run := range runs {
					_, _ = fmt.Fprintf(w, "run %d of %s was cancelled\n", run.Number, run.Job)
				}
				if len(runs) == 0 {
					_, _ = fmt.Fprintln(w, "the job has no run to cancel")
				}
			})
		},
	}
}

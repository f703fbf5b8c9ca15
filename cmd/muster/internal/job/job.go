package job

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const jobArgument = "a job's name or PROJECT/NAME"

// Command returns `muster job`.
func Command(cli *kit.CLI) *cobra.Command {
	group := kit.NewGroup("job", "Jobs: commands that run on a schedule",
		createCommand(cli), updateCommand(cli), listCommand(cli), showCommand(cli), runCommand(cli),
		historyCommand(cli), logsCommand(cli), cancelCommand(cli), removeCommand(cli))
	cli.SetCompletionIn(group, "JOB", completeJobs)
	return group
}

func completeJobs(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	return kit.CompleteList(ctx, cli, prefix, (*client.Client).Jobs, (*model.Job).Path)
}

func listCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the jobs, with their next and their last run",
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).Jobs, func(w io.Writer, jobs []*model.Job) {
				t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 2, 3, 4}}
				t.AddRow("NAME", "APP OR IMAGE", "SCHEDULE", "NEXT", "LAST RUN", "COMMAND")
				for _, j := range jobs {
					t.AddRow(j.Path(), cmp.Or(j.App, j.Image), j.Schedule,
						describe.JobTimes(j.NextTimes[:min(len(j.NextTimes), 1)], j.TimeZone), formatLastRun(j),
						output.QuoteCommand(j.Command))
				}
				t.Print(w)
			})
		},
	}
}

func formatLastRun(j *model.Job) string {
	if j.LastRun == nil {
		return ""
	}
	return fmt.Sprintf("%s (%s)", j.LastRun.Status, output.FormatSince(time.Now(), &j.LastRun.DueAt))
}

func showCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "show JOB",
		Short: "Show the settings of a job",
		Args:  kit.ExactArgs(1, jobArgument),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).Job, args[0], func(w io.Writer, j *model.Job) {
				var mounts []string
				for _, m := range j.Volumes {
					mounts = append(mounts, cmp.Or(m.Name, m.HostPath)+":"+m.Path)
				}
				output.PrintFields(w, cli.Painter(),
					"name", j.Path(),
					"app", j.App,
					"image", j.Image,
					"command", output.QuoteCommand(j.Command),
					"user", j.User,
					"schedule", cmp.Or(j.Schedule, "only on request"),
					"time zone", j.TimeZone,
					"next", describe.JobTimes(j.NextTimes, j.TimeZone),
					"last run", formatLastRun(j),
					"time limit", output.FormatDuration(j.TimeLimit),
					"start within", output.FormatDuration(j.StartWithin),
					"retries", strconv.Itoa(j.Retries),
					"overlap", output.FormatBool(j.Overlap),
					"user namespace", output.FormatBool(j.UserNamespace),
					"CPU (%)", output.FormatPositive(j.CPULimit),
					"memory (MiB)", output.FormatPositive(j.MemLimitMB),
					"variables", strings.Join(j.EnvNames, ", "),
					"volumes", strings.Join(mounts, ", "),
					"secrets", strings.Join(j.Secrets, ", "),
					"secret variables", output.FormatPairs(j.SecretEnv),
					"from muster up", output.FormatBool(j.Applied))
			})
		},
	}
}

func removeCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "remove JOB",
		Short:       "Delete a job with its history, and stop its runs",
		Args:        kit.ExactArgs(1, jobArgument),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).RemoveJob, args[0], func(w io.Writer, j *model.Job) {
				_, _ = fmt.Fprintf(w, "the job %s was removed\n", j.Path())
				noteApplied(cli, j)
			})
		},
	}
}

func noteApplied(cli *kit.CLI, j *model.Job) {
	if j.Applied {
		cli.Notify("the job comes from a Compose file: change that too, or the next muster up restores it")
	}
}

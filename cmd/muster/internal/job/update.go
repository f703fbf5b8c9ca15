package job

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

const updateLong = `Turn the user namespace of a job on or off, from its next run on. The job keeps its other
settings, its environment variables and its history. To change those, run muster job create
--replace.`

func updateCommand(cli *kit.CLI) *cobra.Command {
	var userNamespace bool
	command := &cobra.Command{
		Use:         "update JOB",
		Short:       "Give the runs of a job a user namespace",
		Long:        updateLong,
		Example:     "  muster job update shop/ping --user-namespace",
		Args:        kit.ExactArgs(1, jobArgument),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			if !c.Flags().Changed("user-namespace") {
				return exit.UsageError("there is nothing to change; give --user-namespace")
			}
			update := func(api *client.Client, ctx context.Context) (*model.Job, error) {
				return api.UpdateJob(ctx, args[0], func(s *model.JobSettings) { s.UserNamespace = userNamespace })
			}
			return nameFlag(kit.PrintQuery(c.Context(), cli, update, func(w io.Writer, j *model.Job) {
				printSchedule(w, j)
				noteApplied(cli, j)
			}))
		},
	}
	command.Flags().BoolVar(&userNamespace, "user-namespace", false, spec.UserNamespaceUsage)
	return command
}

package service

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/spec"
	"github.com/muster-cloud/muster/cli/internal/volume"
	"github.com/muster-cloud/muster/model"
)

const updateLong = `Change the ports, checks or feed entries of a registered service. It keeps its id, and
settings without a flag stay. --publish, --check and --register each replace the whole
list, and none empties it. For their keys, see muster service deploy --help.`

const updateExamples = `  muster service update web --port 3000
  muster service update web --publish 8080 --check kind=http,path=/health
  muster service update web --register none`

func serviceUpdateCommand(cli *kit.CLI) *cobra.Command {
	var x spec.ExposeFlags
	c := &cobra.Command{
		Use:     "update SERVICE",
		Short:   "Change the ports, checks or entries of a registered service",
		Long:    updateLong,
		Example: updateExamples,
		Args:    kit.ExactArgs(1, kit.ServiceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			input, err := x.BuildUpdateInput(c.Flags(), model.ServiceID(args[0]))
			if err != nil {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			service, err := api.UpdateService(c.Context(), input)
			if err != nil {
				return x.Origin.ExplainError(err)
			}
			volume.PrintInstanceWarnings(c.Context(), cli, api, service.InstanceID)
			return finishService(c.Context(), cli, api, service, newWait(kit.WaitFlags{}, Healthy))
		},
	}
	x.DeclareSettings(c.Flags())
	return c
}

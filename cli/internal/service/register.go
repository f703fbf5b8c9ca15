package service

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/spec"
	"github.com/muster-cloud/muster/cli/internal/volume"
	"github.com/muster-cloud/muster/model"
)

const registerLong = `Register a process that already runs in an instance as a service. muster checks it,
exposes its port on the node and publishes it in the discovery feed, but never starts or
stops it. --check, --register and --file work as in muster service deploy; see muster
service deploy --help.`

const registerExamples = `  muster service register db --instance i-7 --port 5432 --publish any ` +
	`--check kind=tcp,interval=5s --wait`

func serviceRegisterCommand(cli *kit.CLI) *cobra.Command {
	var x spec.ExposeFlags
	c := &cobra.Command{
		Use:     "register [NAME]",
		Short:   "Register a process that already runs in an instance",
		Long:    registerLong,
		Example: registerExamples,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 || c.ArgsLenAtDash() >= 0 {
				return exit.UsageError(
					"%s takes only a name: muster does not start this process, so remove the command", c.CommandPath())
			}
			input, err := x.BuildRegisterInput(cli, c.Flags(), args)
			if err != nil {
				return err
			}
			return registerService(c.Context(), cli, input, &x)
		},
	}
	x.Declare(c.Flags())
	return c
}

func registerService(ctx context.Context, cli *kit.CLI, input model.RegisterServiceInput, x *spec.ExposeFlags) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	service, err := api.RegisterService(ctx, input)
	if err != nil {
		return x.Origin.ExplainError(err)
	}
	volume.PrintInstanceWarnings(ctx, cli, api, service.InstanceID)
	return finishService(ctx, cli, api, service, newWait(x.Wait, Healthy))
}

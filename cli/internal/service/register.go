package service

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/spec"
	"github.com/muster-cloud/muster/cli/internal/volume"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const registerLong = `Register a program that already runs as a service. muster checks it and publishes it in
the discovery feed, but never starts or stops it.

With --address, it runs outside muster, and the server checks it. With an IP address and
a port, it is published in the cluster main, unless --register names other entries or
none. Several can share a name, and NAME@ADDRESS[:PORT] selects one.

With --instance, its node checks it, and can expose its port. For the keys of --check and
--register, see muster service deploy --help. --file reads the fields of
RegisterServiceInput from YAML.`

const registerExamples = `  muster service register db --address 10.0.0.6 --port 5432 --check kind=tcp
  muster service register shop --address shop.example --port 443 --check kind=http,tls=true,tries=2
  muster service register batch --address 10.0.0.7 --check name=alive,kind=ttl,interval=30s --remove-after 10m
  muster service register db --instance i-7 --port 5432 --publish any --check kind=tcp,interval=5s --wait`

func serviceRegisterCommand(cli *kit.CLI) *cobra.Command {
	var x spec.RegisterFlags
	c := &cobra.Command{
		Use:     "register [NAME]",
		Short:   "Register a program that already runs, anywhere",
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
			if input.InstanceID == "" && !input.IsExternal() {
				return exit.UsageError("--instance is missing; name the instance in which the process runs, or give --address")
			}
			if err := input.Validate(); err != nil {
				return x.Origin.ExplainError(err)
			}
			return registerService(c.Context(), cli, input, &x.ExposeFlags)
		},
	}
	x.DeclareForRegister(c.Flags())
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
	printWarnings(ctx, cli, api, service)
	return finishService(ctx, cli, api, service, newWait(x.Wait, Healthy))
}

// printWarnings prints those of a service, and of its instance if it has one.
func printWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service) {
	printEntryWarnings(ctx, cli, api, s)
	if s.InstanceID != "" {
		volume.PrintInstanceWarnings(ctx, cli, api, s.InstanceID)
	}
}

func printEntryWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, service *client.Service) {
	if len(service.RegisterWhenStable) == 0 {
		return
	}
	warnings, _ := api.ServiceWarnings(ctx, service.ID) // the change has succeeded in any case
	volume.PrintWarnings(cli, warnings)
}

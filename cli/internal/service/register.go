package service

import (
	"context"
	"fmt"
	"slices"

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

With a URL (http, https, tcp or tls), the server checks it as a visitor would, and does
not publish it. A --check without a kind adds settings to that check.

With --address and --port, the server checks it and publishes it in the cluster main,
unless --register names other entries or none. The feed takes only IP addresses. Several
services can share a name, and NAME@ADDRESS[:PORT] selects one.

With --instance, its node checks it, and can expose its port. For the checks in an
instance, see muster service deploy --help. Those of other services are:

%s
` + registerKeys + `

--file reads one service or a list from YAML, with the fields of RegisterServiceInput and
url. The file may use anchors. Add --replace to apply a changed file.

A changed address or port makes a new service. --prune removes the old one, and any other
external service that has the name of an item and is not in the file, except leases. A
published service is removed only when a service of the file with its name is in the
discovery feed. --prune waits 10 s for that, or with --wait until --wait-timeout.`

const registerExamples = `  muster service register shop https://shop.example/health
  muster service register db --address 10.0.0.6 --port 5432 --check kind=tcp
  muster service register -f services.yaml --replace --prune
  muster service register batch --address 10.0.0.7 --check name=alive,kind=ttl,interval=30s --remove-after 10m
  muster service register db --instance i-7 --port 5432 --publish any --check kind=tcp,interval=5s --wait`

func serviceRegisterCommand(cli *kit.CLI) *cobra.Command {
	var x spec.RegisterFlags
	var list listOptions
	c := &cobra.Command{
		Use:     "register [NAME] [URL]",
		Short:   "Register a program that already runs, anywhere",
		Long:    fmt.Sprintf(registerLong, spec.DescribeChecks(true)),
		Example: registerExamples,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 2 || c.ArgsLenAtDash() >= 0 {
				return exit.UsageError(
					"%s takes only a name and a URL: muster does not start this process, so remove the command", c.CommandPath())
			}
			spec.NoteLostQuotes(cli, x.Checks)
			all, isList, err := x.ReadRegistrations(cli, c.Flags(), args)
			if err != nil {
				return err
			}
			keepsSettings := func(one spec.Registration) bool { return !one.Input.Replace }
			appliesFile := x.File != "" && !slices.ContainsFunc(all, keepsSettings)
			if list.prune && !appliesFile {
				return exit.UsageError("--prune needs a file and --replace; write -f FILE --replace --prune")
			}
			if isList || list.prune {
				list.wait = newWait(x.Wait, Healthy)
				return registerList(c.Context(), cli, all, list)
			}
			return registerService(c.Context(), cli, all[0], newWait(x.Wait, Healthy))
		},
	}
	x.DeclareForRegister(c.Flags())
	c.Flags().BoolVar(&list.prune, "prune", false, "remove the services that have a name of the file, but are not in it")
	c.Flags().BoolVarP(&list.yes, "yes", "y", false, "do not ask if apps use a service that --prune removes")
	return c
}

func registerService(ctx context.Context, cli *kit.CLI, one spec.Registration, wait *Wait) error {
	if one.Input.InstanceID == "" && !one.Input.IsExternal() {
		return exit.UsageError("--instance is missing; name the instance in which the process runs, or give --address or a URL")
	}
	if err := one.Input.Validate(); err != nil {
		return one.Origin.ExplainError(err)
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	previous, err := readReplaced(ctx, api, one)
	if err != nil {
		return err
	}
	service, err := api.RegisterService(ctx, one.Input)
	if err != nil {
		return one.Origin.ExplainError(err)
	}
	awaitFirstAnswer(ctx, api, service)
	printWarnings(ctx, cli, api, service)
	noteChanges(cli, one.Input, previous[service.ID], service)
	noteSettings(cli, one.Input, service)
	noteName(ctx, cli, api, one.Input, service)
	return finishService(ctx, cli, api, service, wait)
}

// printWarnings prints those of a service, and of its instance if it has one.
func printWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service) {
	if len(s.RegisterWhenStable) > 0 || len(s.Checks) > 0 {
		warnings, _ := api.ServiceWarnings(ctx, s.ID) // the change has succeeded in any case
		volume.PrintWarnings(cli, slices.DeleteFunc(warnings, isAboutUse))
	}
	if s.InstanceID != "" {
		volume.PrintInstanceWarnings(ctx, cli, api, s.InstanceID)
	}
}

func printEntryWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, service *client.Service) {
	if len(service.RegisterWhenStable) == 0 {
		return
	}
	warnings, _ := api.ServiceWarnings(ctx, service.ID) // the change has succeeded in any case
	volume.PrintWarnings(cli, slices.DeleteFunc(warnings, func(w model.Warning) bool { return w.Code != model.WarnManualEntry }))
}

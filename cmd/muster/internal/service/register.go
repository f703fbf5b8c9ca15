package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

const registerLong = `Register a program that already runs as a service. muster checks its health and can
publish it in the discovery feed, but never starts or stops it. Say where the program
runs in one of three ways.

With a URL (http, https, tcp or tls), the server checks the URL as a visitor would, and
does not publish the service. To adjust that check, pass --check without a kind.

With --address and --port, the server runs the checks that you give with --check, and
publishes the service under the cluster name main while it is healthy. Only an IP
address can be published, not a host name. To choose other entries, or none, use
--register. Several services can share a name; in other commands, select one of them as
NAME@ADDRESS[:PORT].

With --instance, the instance's node runs the checks, and can forward a port to the
service with --publish. For the kinds of checks in an instance, see
muster service deploy --help. The kinds below are for services outside muster.

%s
` + registerKeys + `

--file reads one service or a list of services from YAML, which may use anchors. The
fields are url and those of RegisterServiceInput in the GraphQL schema. To apply a
changed file, add --replace.

Changing an address or a port in the file registers a new service. Add --prune to remove
the old one. It removes every external service whose name is in the file, but not with
that address and port, unless it has --remove-after, as a lease does. If the old service
is published or failing, --prune first waits until all items of its name are healthy,
have passed the last run of their checks, and have their entries in the discovery feed.
It waits 10 s, or until --wait-timeout if you add --wait. It keeps a service in the feed
if no item publishes its name, cluster and protocol. An old service that is not in the
feed, such as a job, is updated in place instead if exactly one new item replaces it.`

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
				list.wait = newWait(x.Wait, await.ServiceHealthy)
				return registerList(c.Context(), cli, all, list)
			}
			return registerService(c.Context(), cli, all[0], newWait(x.Wait, await.ServiceHealthy))
		},
	}
	x.DeclareForRegister(c.Flags())
	c.Flags().BoolVar(&list.prune, "prune", false,
		"with --file: remove services whose name is in the file, but not with their address and port")
	c.Flags().BoolVarP(&list.yes, "yes", "y", false,
		"do not ask for a confirmation if --prune removes a service that an app uses")
	return c
}

func registerService(ctx context.Context, cli *kit.CLI, one spec.Registration, wait *await.ServiceWait) error {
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
	service, err := sendRegistration(ctx, cli, api, one.Input)
	if err != nil {
		return one.Origin.ExplainError(err)
	}
	await.FirstAnswer(ctx, api, service)
	printWarnings(ctx, cli, api, service)
	noteChanges(cli, one.Input, previous[service.ID], service)
	noteIfUnchecked(cli, service)
	noteName(ctx, cli, api, one.Input, service)
	return finishService(ctx, cli, api, service, wait)
}

// printWarnings prints those of a service, and of its instance if it has one.
func printWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service) {
	if len(s.RegisterWhenStable) > 0 || len(s.Checks) > 0 || s.Maintenance != nil {
		warnings, _ := api.ServiceWarnings(ctx, s.ID) // the change has succeeded in any case
		consent.PrintWarnings(cli, slices.DeleteFunc(warnings, isAboutUse))
	}
	if s.InstanceID != "" {
		consent.PrintInstanceWarnings(ctx, cli, api, s.InstanceID)
	}
}

func printEntryWarnings(ctx context.Context, cli *kit.CLI, api *client.Client, service *client.Service) {
	if len(service.RegisterWhenStable) == 0 {
		return
	}
	warnings, _ := api.ServiceWarnings(ctx, service.ID) // the change has succeeded in any case
	isOther := func(w model.Warning) bool { return w.Code != model.WarnManualEntry }
	consent.PrintWarnings(cli, slices.DeleteFunc(warnings, isOther))
}

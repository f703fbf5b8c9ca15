package service

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const maintenanceEffects = `

A service in maintenance disappears from the discovery feed, and therefore from DNS,
from rendered files and from the targets of Prometheus. Its checks continue, but a
failure raises no alert and does not count towards --remove-after.

Some traffic still reaches the service:
  - The domains and forwarded ports of its instance keep serving.
  - An internal DNS name still resolves to its last instance.
  - muster render --nats-url keeps the last entry of a name, because NATS
    doesn't say why an entry has left.

The replicas of apps cannot be put into maintenance. To move them off a node, use
muster node drain.`

func serviceMaintenanceCommand(cli *kit.CLI) *cobra.Command {
	var which selection
	c := &cobra.Command{
		Use:   "maintenance SERVICE...",
		Short: "Take a service out of the discovery feed without stopping it",
		Long:  "Take a service out of the discovery feed without stopping it." + selectionHelp + maintenanceEffects,
		Example: "  muster service maintenance db --reason 'new disk' --for 1h\n  muster service maintenance db --end\n" +
			"  muster service maintenance --label rack=7 --for 1h",
		Args: which.checkArgs,
	}
	return withMaintenance(cli, c, &which, func(in *model.SetMaintenanceInput, names []string) {
		if len(names) == 1 {
			in.ServiceID = model.ServiceID(names[0])
			return
		}
		in.ServiceIDs, in.Selector = serviceIDs(names), which.labels
	})
}

// NodeMaintenanceCommand returns `muster node maintenance`.
func NodeMaintenanceCommand(cli *kit.CLI) *cobra.Command {
	c := &cobra.Command{
		Use:   "maintenance NODE",
		Short: "Take the services of a node out of the discovery feed",
		Long: "Put the current services of a node into maintenance, without stopping them. --end ends\n" +
			"only the maintenance that this command has begun, not that of a single service." +
			maintenanceEffects,
		Example: "  muster node maintenance web-1 --reason 'new kernel' --for 30m\n  muster node maintenance web-1 --end",
		Args:    kit.ExactArgs(1, "the name of a node"),
	}
	return withMaintenance(cli, c, nil, func(in *model.SetMaintenanceInput, names []string) {
		in.NodeID = names[0]
	})
}

// withMaintenance gives a command its flags and its action. setTarget puts its arguments into the input. which is
// nil for a command that takes no selector.
func withMaintenance(
	cli *kit.CLI, c *cobra.Command, which *selection, setTarget func(*model.SetMaintenanceInput, []string),
) *cobra.Command {
	var input model.SetMaintenanceInput
	var duration time.Duration
	var yes bool
	if which == nil {
		which = &selection{}
	} else {
		which.declare(c.Flags())
	}
	c.Flags().BoolVarP(&yes, "yes", "y", false, yesHelp)
	c.Flags().StringVar(&input.Reason, "reason", "", "`TEXT` that tells others the reason for the maintenance")
	c.Flags().DurationVar(&duration, "for", 0,
		"time after which the maintenance ends by itself; if unset, it lasts until --end")
	c.Flags().BoolVar(&input.End, "end", false, "end the maintenance")
	c.RunE = func(c *cobra.Command, args []string) error {
		setTarget(&input, args)
		if c.Flags().Changed("for") {
			input.Duration = &duration
		}
		return setMaintenance(c.Context(), cli, which, input, yes)
	}
	return c
}

func setMaintenance(ctx context.Context, cli *kit.CLI, which *selection, input model.SetMaintenanceInput, yes bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if which.plan {
		plan, err := api.PlanMaintenance(ctx, input)
		if err != nil {
			return err
		}
		return which.printPlan(cli, plan)
	}
	guard := useGuard{cli: cli, api: api}
	if err := guard.confirmMaintenance(ctx, yes, input); err != nil {
		return err
	}
	result, err := api.SetMaintenance(ctx, input)
	if err != nil {
		return err
	}
	which.noteIfEmpty(cli, slices.Concat(result.Services, result.Skipped))
	noteSkipped(cli, result.Skipped, input.NodeID)
	if !input.End {
		noteWhatStillServes(cli, result)
		for _, service := range result.Services {
			printEntryWarnings(ctx, cli, api, &service)
			if input.NodeID != "" && service.InstanceID == "" { // the node may have had all services of a name
				guard.warn(ctx, service.ID)
			}
		}
	}
	services := pointersTo(result.Services)
	return cli.PrintResult(result, func(w io.Writer) { serviceListing(cli).PrintTable(w, services...) })
}

func noteWhatStillServes(cli *kit.CLI, result *client.MaintenanceResult) {
	if slices.ContainsFunc(result.Services, func(s client.Service) bool { return s.InstanceID != "" }) {
		cli.Notify("domains and node ports keep serving, and an internal name still resolves to its last instance")
	}
}

func noteSkipped(cli *kit.CLI, skipped []client.Service, node string) {
	var names []string
	for _, s := range skipped {
		names = append(names, s.Name)
	}
	switch list := strings.Join(names, ", "); {
	case list == "":
	case node == "":
		cli.Notify("these services keep a maintenance that this selector has not set: %s", list)
	default:
		cli.Notify("these replicas keep serving: %s; move them with muster node drain %s", list, node)
	}
}

package service

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

const maintenanceEffects = `

A service in maintenance disappears from the discovery feed, and therefore from DNS,
from rendered files and from the targets of Prometheus. Its checks continue, but a
failure raises no alert and does not count towards --remove-after.

Each service, node and selector has its own maintenance, and a service stays out while
any of them covers it. A maintenance also takes in the services that match later, such
as one that registers again after a restart. Repeat the command to change the reason or
the end. muster maintenance list shows all maintenances.

Some traffic still reaches the service:
  - The domains and forwarded ports of its instance keep serving.
  - An internal DNS name still resolves to its last instance.

The replicas of apps cannot be put into maintenance. To move them off a node, use
muster node drain.`

func serviceMaintenanceCommand(cli *kit.CLI) *cobra.Command {
	var which selection
	c := &cobra.Command{
		Use:   "maintenance SERVICE...",
		Short: "Take a service out of the discovery feed without stopping it",
		Long:  "Take a service out of the discovery feed without stopping it." + selectionHelp + maintenanceEffects,
		Example: "  muster service maintenance db --reason 'new disk' --for 1h\n  muster service maintenance db --end\n" +
			"  muster service maintenance --label rack=7 --at 22:00 --for 4h",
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
		Use:     "maintenance NODE",
		Short:   "Take the services of a node out of the discovery feed",
		Long:    "Put the services of a node into maintenance, without stopping them." + maintenanceEffects,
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
	var start string
	if which == nil {
		which = &selection{}
	} else {
		which.declare(c.Flags())
	}
	c.Flags().BoolVarP(&yes, "yes", "y", false, yesHelp)
	c.Flags().StringVar(&input.Reason, "reason", "", "`TEXT` that tells others the reason for the maintenance")
	c.Flags().DurationVar(&duration, "for", 0,
		"time after which the maintenance ends by itself; if unset, it lasts until --end")
	c.Flags().StringVar(&start, "at", "",
		"`TIME` at which the maintenance begins, such as 22:00 or 2027-03-01T22:00Z; if unset, at once")
	c.Flags().BoolVar(&input.End, "end", false, "end the maintenance of this service, node or selector, and no other")
	c.RunE = func(c *cobra.Command, args []string) error {
		setTarget(&input, args)
		if c.Flags().Changed("for") {
			input.Duration = &duration
		}
		if c.Flags().Changed("at") {
			at, err := parseStart(start, time.Now())
			if err != nil {
				return err
			}
			input.StartsAt = &at
		}
		return setMaintenance(c.Context(), cli, which, input, yes)
	}
	return c
}

// parseStart reads a date with an optional time, or a time of day, which means its next occurrence.
func parseStart(text string, now time.Time) (time.Time, error) {
	start, hasDate, isValid := units.Time(text, now)
	if !isValid {
		return start, exit.UsageError("--at %s is not a time; use 22:00, '2027-03-01 22:00' or 2027-03-01T22:00Z",
			output.Quote(text))
	}
	if !hasDate && start.Before(now) {
		return start.AddDate(0, 0, 1), nil
	}
	return start, nil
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
		if input.End {
			which.labels = nil // an empty plan doesn't mean that nothing has the labels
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
	if input.End {
		if len(result.Services) == 0 {
			cli.Notify("no service that this key may change was in this maintenance")
		}
		noteRemaining(cli, result.Remaining)
	} else {
		noteIfNoneIsCovered(cli, result)
		noteSkipped(cli, result.Skipped, input.NodeID)
		noteWhatStillServes(cli, result)
		for _, service := range result.Services {
			printEntryWarnings(ctx, cli, api, &service)
			if input.NodeID != "" && service.InstanceID == "" { // the node may have had all services of a name
				guard.warn(ctx, service.ID)
			}
		}
	}
	services := pointersTo(result.Services)
	return cli.PrintResult(result, func(w io.Writer) {
		if len(services) > 0 || input.End {
			serviceListing(cli).PrintTable(w, services...)
		}
	})
}

func noteIfNoneIsCovered(cli *kit.CLI, result *client.MaintenanceResult) {
	if len(result.Services) > 0 {
		return
	}
	if len(result.Maintenances) == 0 {
		cli.Notify("no service that this key may change matches")
	}
	for _, m := range result.Maintenances {
		if m.Since.After(time.Now()) {
			notePlanned(cli, m)
			continue
		}
		cli.Notify("warning: %s matches no service now, and covers those that match later; end it with "+
			"muster maintenance end %s", nameOfMaintenance(m), m.ID)
	}
}

func notePlanned(cli *kit.CLI, m client.MaintenanceSummary) {
	cli.Notify("%s begins at %s; to cancel it, run muster maintenance end %s",
		nameOfMaintenance(m), m.Since.UTC().Format(time.RFC3339), m.ID)
}

func nameOfMaintenance(m client.MaintenanceSummary) string {
	return output.OneLine(phrase.MaintenanceName(m.ID, m.Target, m.ByRegistrar))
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
	if len(names) > 0 {
		list := strings.Join(names, ", ")
		cli.Notify("these replicas keep serving: %s; move them with muster node drain %s", list, node)
	}
}

// noteRemaining names the maintenances that keep services out of the feed after another one has ended.
func noteRemaining(cli *kit.CLI, remaining []client.MaintenanceSummary) {
	const mostNamed = 5
	for _, m := range remaining[:min(len(remaining), mostNamed)] {
		if m.Since.After(time.Now()) {
			notePlanned(cli, m)
			continue
		}
		cli.Notify("%s keeps its services out of the feed%s", nameOfMaintenance(m), inBrackets(m.Reason))
	}
	if more := len(remaining) - mostNamed; more > 0 {
		cli.Notify("muster maintenance list shows %s", phrase.Counted(more, "further maintenance"))
	}
}

func inBrackets(reason string) string {
	if reason == "" {
		return ""
	}
	return " (" + output.OneLine(reason) + ")"
}

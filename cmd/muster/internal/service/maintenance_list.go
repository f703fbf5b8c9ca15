package service

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// MaintenanceCommand returns `muster maintenance`.
func MaintenanceCommand(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("maintenance", "Maintenances: what keeps services out of the discovery feed",
		maintenanceListCommand(cli), maintenanceEndCommand(cli))
	cli.SetCompletion("MAINTENANCE", completeMaintenances)
	return c
}

func completeMaintenances(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	all := func(api *client.Client, ctx context.Context) iter.Seq2[*client.ListedMaintenance, error] {
		return api.AllMaintenances(ctx, "")
	}
	return kit.CompleteObjects(ctx, cli, prefix, all, func(m *client.ListedMaintenance) cobra.Completion {
		return cobra.CompletionWithDesc(string(m.ID), output.OneLine(phrase.MaintenanceTarget(m.Target)))
	})
}

func maintenanceListCommand(cli *kit.CLI) *cobra.Command {
	var service string
	c := &cobra.Command{
		Use:   "list",
		Short: "List the maintenances, with their targets and services",
		Long: `List the maintenances, oldest first, with the planned ones. A service is out of the
discovery feed while any maintenance covers it. To begin one, use
muster service maintenance or muster node maintenance.`,
		Example: "  muster maintenance list\n  muster maintenance list --service db@10.0.0.7",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("service") && service == "" {
				return exit.UsageError("--service is empty; leave it out to list all maintenances")
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			all := []*client.ListedMaintenance{}
			for m, err := range api.AllMaintenances(c.Context(), model.ServiceID(service)) {
				if err != nil {
					return err
				}
				all = append(all, m)
			}
			return cli.PrintResult(all, func(w io.Writer) { printMaintenances(cli, w, all) })
		},
	}
	c.Flags().StringVar(&service, "service", "", "list only the maintenances that cover `SERVICE`")
	return c
}

func printMaintenances(cli *kit.CLI, w io.Writer, all []*client.ListedMaintenance) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0}}
	t.AddRow("ID", "TARGET", "SET BY", "SERVICES", "AGE", "ENDS", "REASON")
	for _, m := range all {
		setter, end := "operator", "never"
		if m.ByRegistrar {
			setter = "registrar"
		}
		if m.Until != nil {
			end = m.Until.UTC().Format(time.RFC3339)
		}
		age := phrase.Ago(time.Now(), m.Since)
		if m.Since.After(time.Now()) {
			age = "begins " + m.Since.UTC().Format(time.RFC3339)
		}
		t.AddRow(string(m.ID), phrase.MaintenanceTarget(m.Target), setter, coveredNames(m), age, end, m.Reason)
	}
	t.Print(w)
}

// coveredNames names the first services of a maintenance, and counts the others.
func coveredNames(m *client.ListedMaintenance) string {
	var names []string
	for _, service := range m.Services.Nodes {
		names = append(names, fmt.Sprintf("%s (%s)", service.Name, service.ID))
	}
	list := strings.Join(names, ", ")
	if more := m.Services.TotalCount - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", list, more)
	}
	return list
}

func maintenanceEndCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "end MAINTENANCE [SERVICE...]",
		Short: "End a maintenance, for all of its services or for some",
		Long: `End a maintenance by its id. If you name services, it ends only for those. A service
returns to the discovery feed once it is healthy and no other maintenance covers it.`,
		Example: "  muster maintenance end mnt-3\n  muster maintenance end mnt-3 db@10.0.0.7",
		Args:    kit.MinimumArgs(1, "the id of a maintenance"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			input := model.EndMaintenanceInput{ID: model.MaintenanceID(args[0]), ServiceIDs: serviceIDs(args[1:])}
			result, err := api.EndMaintenance(c.Context(), input)
			if err != nil {
				return err
			}
			noteRemaining(cli, result.Remaining)
			return cli.PrintResult(result, func(w io.Writer) {
				serviceListing(cli).PrintTable(w, pointersTo(result.Services)...)
			})
		},
	}
}

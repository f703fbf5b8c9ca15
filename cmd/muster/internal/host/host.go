package host

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hostflag"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const consoleLong = `Serve the console and the API under a domain, through the ingress of the nodes. The
name none turns that off. It needs an ADMIN key, and a server without --keyless. Failed logins
are counted by the address of the client.`

const nodesLong = `List the nodes, and whether each serves domains. All do, from the first domain on.
muster node label NODE ingress=off makes a node free ports 80 and 443.`

// Command returns `muster host`.
func Command(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("host", "Domains of apps and instances; add one with --host of up, deploy or instance update",
		&cobra.Command{
			Use:   "list",
			Short: "List the domains of all apps and instances",
			Args:  kit.ExactArgs(0, "no arguments"),
			RunE: func(c *cobra.Command, args []string) error {
				return kit.PrintQuery(c.Context(), cli, listHosts,
					func(w io.Writer, hosts describe.HostList) { describe.PrintHosts(cli, w, hosts) })
			},
		},
		&cobra.Command{
			Use:   "nodes",
			Short: "List the nodes that serve domains",
			Long:  nodesLong,
			Args:  kit.ExactArgs(0, "no arguments"),
			RunE: func(c *cobra.Command, args []string) error {
				return kit.PrintQuery(c.Context(), cli, (*client.Client).Ingress,
					func(w io.Writer, ingress *model.Ingress) { printNodes(cli, w, ingress) })
			},
		},
		consoleCommand(cli))
}

func printNodes(cli *kit.CLI, w io.Writer, ingress *model.Ingress) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2, 3, 4, 5}}
	t.AddRow("NODE", "ADDRESS", "HTTP", "HTTPS", "SERVING", "REASON")
	for _, n := range ingress.Nodes {
		t.AddRow(string(n.Node), n.Addr, output.FormatPositive(n.HTTPPort), output.FormatPositive(n.HTTPSPort),
			output.FormatBool(n.Serving), n.Reason)
	}
	t.Print(w)
}

func consoleCommand(cli *kit.CLI) *cobra.Command {
	var allowFrom []string
	command := &cobra.Command{
		Use:     "console NAME",
		Short:   "Serve the console and the API under a domain",
		Long:    consoleLong,
		Example: "  muster host console cloud.shop.example --allow-from 203.0.113.0/24\n  muster host console none",
		Args:    kit.ExactArgs(1, "a domain or none"),
		RunE: func(c *cobra.Command, args []string) error {
			name := args[0]
			if name == "" || c.Flags().Changed("allow-from") && len(allowFrom) == 0 {
				return exit.UsageError("the name or --allow-from is empty; write none if you mean that")
			}
			if strings.EqualFold(name, "none") {
				name = ""
			}
			set := func(api *client.Client, ctx context.Context) (*model.Host, error) {
				return api.SetConsoleHost(ctx, name, hostflag.ListOrNone(allowFrom))
			}
			return kit.PrintQuery(c.Context(), cli, set,
				func(w io.Writer, h *model.Host) { printConsole(cli, w, h) })
		},
	}
	command.Flags().StringSliceVar(&allowFrom, "allow-from", nil,
		"the only IP addresses and `NETWORKS` that may connect; none: no such limit; if unset, as before")
	return command
}

func printConsole(cli *kit.CLI, w io.Writer, h *model.Host) {
	if h == nil {
		_, _ = fmt.Fprintln(w, "the console has no domain")
		return
	}
	describe.PrintHosts(cli, w, []model.Host{*h})
}

func listHosts(api *client.Client, ctx context.Context) (describe.HostList, error) {
	return api.Hosts(ctx)
}

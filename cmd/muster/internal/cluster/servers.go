package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// ServerCommands returns the commands below `muster server` that only call the API.
func ServerCommands(cli *kit.CLI) []*cobra.Command {
	return []*cobra.Command{serverListCommand(cli), serverRemoveCommand(cli)}
}

func serverListCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the servers of the cluster", Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).Servers, printServers)
		},
	}
}

func printServers(w io.Writer, all []*model.Server) {
	t := &output.Table{Whole: []int{0, 1}}
	t.AddRow("NAME", "ADDRESS", "ROLE", "VOTES", "STATUS", "VERSION")
	var notes []string
	for _, s := range all {
		t.AddRow(s.Name, s.Address, string(s.Role), output.FormatBool(s.Votes), string(s.Status), s.Version)
		for _, problem := range s.Problems {
			notes = append(notes, s.Name+": "+model.Printable(problem, model.MaxReasonBytes))
		}
		if s.UpgradeNext {
			notes = append(notes, "the versions differ: upgrade "+s.Name+" next")
		}
	}
	if t.Print(w); len(notes) > 0 {
		_, _ = fmt.Fprintf(w, "\n%s\n", strings.Join(notes, "\n"))
	}
}

const serverRemoveLong = `Remove one of several servers, for example a lost one that another is to replace. If it
runs, it stops, and it can return only with an empty data directory and a new token.
The removal is refused if the other servers could not continue without it. They then
replace the key by which they know each other.`

func serverRemoveCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "remove NAME", Short: "Remove one of several servers", Long: serverRemoveLong,
		Args:        kit.ExactArgs(1, "a server's name"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			if err := api.RemoveServer(c.Context(), args[0]); errors.Is(err, context.DeadlineExceeded) {
				return model.Errorf(model.Unavailable,
					"%w; a removal that has begun continues: see muster server list", err)
			} else if err != nil {
				return err
			}
			return cli.PrintResult(map[string]string{"removed": args[0]}, func(w io.Writer) {
				_, _ = fmt.Fprintf(w, "removed the server %s; disable its unit, and delete its data directory, which "+
					"has the secrets of the cluster\n", args[0])
			})
		}),
	}
}

package inspect

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
)

// printReach examines a connection and prints its links.
func printReach(c *cobra.Command, cli *kit.CLI, api *client.Client, from, to string) error {
	reach, err := api.Reach(c.Context(), from, to)
	if err != nil {
		return err
	}
	return cli.PrintResult(reach, func(w io.Writer) {
		_, _ = fmt.Fprintln(w, output.OneLine(reach.Summary))
		for _, link := range reach.Links {
			kind := strings.ToLower(string(link.Kind))
			_, _ = fmt.Fprintf(w, "  %-8s  %-7s  %s\n", kind, link.Status, output.OneLine(link.Text))
			if link.Advice != "" {
				_, _ = fmt.Fprintln(w, "  do: "+output.OneLine(link.Advice))
			}
		}
	})
}

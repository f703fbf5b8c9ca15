package cluster

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

const brakeReleaseLong = `Release the brake (partition protection), so that silent nodes are pruned. Each node is
pruned once it has been silent for the server's --prune-after, counted from now. Do this
only if the nodes are really gone. If they are only disconnected, wait or repair the
connection.`

// BrakeCommand returns `muster brake`.
func BrakeCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("brake", "Partition protection, which stops pruning when many nodes fall silent at once",
		brakeReleaseCommand(cli))
}

func brakeReleaseCommand(cli *kit.CLI) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "release",
		Short: "Release the brake (partition protection), so that silent nodes are pruned",
		Long:  brakeReleaseLong,
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).ReleaseBrake, reason,
				func(w io.Writer, b *client.Brake) { printBrake(cli, w, b) })
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "reason to record in the change log")
	return c
}

func printBrake(cli *kit.CLI, w io.Writer, b *client.Brake) {
	output.PrintFields(w, cli.Painter(), "brake", string(b.State), "reason", b.Reason,
		"since", output.FormatOptionalTime(b.Since), "releases itself", output.FormatOptionalTime(b.ReleasesAt))
}

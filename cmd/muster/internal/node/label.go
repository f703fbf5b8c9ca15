package node

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

func nodeLabelCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "label NODE KEY=VALUE|KEY-...",
		Short: "Set and remove labels of a node",
		Args:  kit.MinimumArgs(2, "a node and at least one label"),
		Long: "Set and remove labels of a node. " + kit.LabelHelp +
			"\nYour changes override the labels that the node's agent reports, also after it restarts.",
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in, err := kit.ParseLabelChanges(args)
			if err != nil {
				return err
			}
			return kit.PrintCall(c.Context(), cli, (*client.Client).LabelNode, in,
				func(w io.Writer, n *client.Node) { kit.PrintLabels(w, string(n.ID), n.Labels) })
		},
	}
}

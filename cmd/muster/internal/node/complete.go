package node

import (
	"context"
	"iter"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// completeNodes suggests the nodes that the command accepts.
func completeNodes(
	ctx context.Context, cli *kit.CLI, c *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	filter := &model.NodeFilter{Status: []model.NodeStatus{model.Healthy, model.Unhealthy}}
	switch c.Name() {
	case "forget": // removed nodes are in no list
		filter.Status = []model.NodeStatus{model.Pruned}
	case "show", "recover":
		filter = nil
	case "cordon", "uncordon":
		filter.Schedulable = new(c.Name() == "cordon")
	}
	return kit.CompleteObjects(ctx, cli, prefix,
		func(api *client.Client, ctx context.Context) iter.Seq2[*client.Node, error] {
			return api.AllNodes(ctx, filter)
		}, func(n *client.Node) cobra.Completion {
			return cobra.CompletionWithDesc(string(n.ID), output.OneLine(nodeStatus(n)+", "+n.Addr))
		})
}

package image

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// completeImages suggests the images of the server and of the nodes.
func completeImages(
	ctx context.Context, cli *kit.CLI, c *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	names, directive := kit.CompleteObjects(ctx, cli, prefix, (*client.Client).AllImages,
		func(i *client.Image) cobra.Completion { return i.Name })
	if c.Name() != "launch" && c.Name() != "deploy" {
		return names, directive
	}
	_, _ = kit.CompleteObjects(ctx, cli, "",
		func(api *client.Client, ctx context.Context) iter.Seq2[*client.Node, error] {
			return api.AllNodes(ctx, &model.NodeFilter{Status: []model.NodeStatus{model.Healthy, model.Unhealthy}})
		}, func(n *client.Node) cobra.Completion {
			for _, ref := range n.Images {
				name, _, _ := strings.Cut(ref, "@") // the digest follows
				names = append(names, name)
			}
			return cobra.Completion(n.ID)
		})
	slices.Sort(names)
	return slices.Compact(names), directive
}

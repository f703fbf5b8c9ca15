package project

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/client"
)

const isolateLong = `Isolate a project before its first app is deployed. Its instances then connect only to each
other: not to the outside, their machine, published ports, hosts or other projects. Their DNS
forwards nothing, and only muster forward and muster exec reach them.
The isolation outlasts muster down. It can be ended while the project has no apps.`

func isolateCommand(cli *kit.CLI) *cobra.Command {
	var remove bool
	isolate := func(api *client.Client, ctx context.Context, name string) (*client.Project, error) {
		return api.IsolateProject(ctx, name, !remove)
	}
	c := verbCommand(cli, "isolate", "Allow no connections into or out of a new project", isolate)
	c.Long = isolateLong
	c.Example = "  muster project isolate trial\n  muster up -p trial"
	c.Flags().BoolVar(&remove, "remove", false, "end the isolation instead")
	return c
}

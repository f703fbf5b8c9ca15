package instance

import (
	"context"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/access"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const yesUsage = "do not ask before mounting the volume of another instance"

// confirmMounts asks on a terminal before an instance gets the volume of another one.
func confirmMounts(ctx context.Context, cli *kit.CLI, api *client.Client, in model.PlanMountsInput) error {
	if len(in.Volumes) == 0 || !output.IsTerminal(cli.Std.In) {
		return nil
	}
	warnings, _ := api.PlanMounts(ctx, in) // an older server has no plan, and the request reports any other error
	if len(warnings) == 0 {
		return nil
	}
	var lines []string
	for _, warning := range warnings {
		lines = append(lines, output.OneLine(warning.Message))
	}
	return access.AskOnTerminal(ctx, cli, strings.Join(append(lines, "Share that data?"), "\n"))
}

// confirmAttachments is confirmMounts for an update.
func confirmAttachments(ctx context.Context, cli *kit.CLI, api *client.Client, in model.UpdateInstanceInput) error {
	if len(in.Volumes) == 0 || !output.IsTerminal(cli.Std.In) {
		return nil
	}
	i, err := api.Instance(ctx, in.ID)
	if err != nil {
		return err
	}
	return confirmMounts(ctx, cli, api, model.PlanMountsInput{Volumes: in.Volumes, Name: i.Name, RootVolume: i.RootVolume})
}

package app

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/access"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/cli/internal/volume"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

func appRemoveCommand(cli *kit.CLI) *cobra.Command {
	var yes bool
	remove := func(api *client.Client, ctx context.Context, id model.AppID) (*client.App, error) {
		warnings, err := api.AppRemovalWarnings(ctx, id)
		// The removal itself returns these refusals, so that the audit log has the attempt.
		isRefused := model.CodeOf(err) == model.Forbidden || model.CodeOf(err) == model.Conflict
		if err != nil && !isRefused {
			return nil, err
		}
		volume.PrintWarnings(cli, warnings)
		if len(warnings) > 0 && !yes && output.IsTerminal(cli.Std.In) {
			agreed, err := access.Confirm(ctx, cli, "Continue?")
			if err != nil {
				return nil, err
			}
			if !agreed {
				return nil, model.Errorf(model.Conflict, "nothing has changed")
			}
		}
		return api.RemoveApp(ctx, id)
	}
	c := appVerbCommand(cli, "remove", "Remove an app with its releases; volumes stay", remove)
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before a restricted path passes to an open domain")
	return c
}

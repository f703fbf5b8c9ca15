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
	var w kit.WaitFlags
	var yes bool
	c := &cobra.Command{
		Use:   "remove APP",
		Short: "Remove an app with its releases; volumes stay",
		Args:  kit.ExactArgs(1, kit.AppArgument),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			id := model.AppID(args[0])
			if err := confirmRemoval(c.Context(), cli, api, id, yes); err != nil {
				return err
			}
			app, err := api.RemoveApp(c.Context(), id)
			if err != nil {
				return err
			}
			return finishApp(c.Context(), cli, Wait{API: api, App: app}, w)
		},
	}
	declareAppWait(c.Flags(), &w)
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before a restricted path passes to an open domain")
	return c
}

// confirmRemoval prints the warnings of a removal, and asks about them on a terminal.
func confirmRemoval(ctx context.Context, cli *kit.CLI, api *client.Client, id model.AppID, yes bool) error {
	warnings, err := api.AppRemovalWarnings(ctx, id)
	if code := model.CodeOf(err); code == model.Forbidden || code == model.Conflict {
		return nil // the removal itself is refused too, so the audit log gets the attempt
	}
	if err != nil {
		return err
	}
	volume.PrintWarnings(cli, warnings)
	if len(warnings) == 0 || yes || !output.IsTerminal(cli.Std.In) {
		return nil
	}
	agreed, err := access.Confirm(ctx, cli, "Continue?")
	if err != nil || agreed {
		return err
	}
	return model.Errorf(model.Conflict, "nothing has changed")
}

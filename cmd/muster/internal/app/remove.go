package app

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

func appRemoveCommand(cli *kit.CLI) *cobra.Command {
	var w kit.WaitFlags
	c := &cobra.Command{
		Use:   "remove APP",
		Short: "Remove an app with its releases; volumes stay",
		Args:  kit.ExactArgs(1, kit.AppArgument),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			app, err := api.RemoveApp(c.Context(), model.AppID(args[0]))
			if err != nil {
				return err
			}
			return finishApp(c.Context(), cli, await.AppWait{API: api, App: app}, w)
		}),
	}
	declareAppWait(c.Flags(), &w)
	return c
}

package app

import (
	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/access"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

func appRemoveCommand(cli *kit.CLI) *cobra.Command {
	var w kit.WaitFlags
	var consent access.Consent
	c := &cobra.Command{
		Use:   "remove APP",
		Short: "Remove an app with its releases; volumes stay",
		Args:  kit.ExactArgs(1, kit.AppArgument),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			id := model.AppID(args[0])
			var app *client.App
			err := consent.Send(c.Context(), cli, func(acknowledge []string) (err error) {
				app, err = api.RemoveApp(c.Context(), id, acknowledge...)
				return err
			})
			if err != nil {
				return err
			}
			return finishApp(c.Context(), cli, Wait{API: api, App: app}, w)
		}),
	}
	declareAppWait(c.Flags(), &w)
	consent.Declare(c.Flags())
	return c
}

package access

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/model"
)

const keyGrantLong = `Let the key of a project use something beyond what that project has:

    host=NAME[/PATH]       a host and the paths below it; NAME may be *.DOMAIN
    port=PORT[-LAST]       published ports, also as ADDRESS:PORT or PORT/udp; port=any lets the node choose
    network=NAME           an external network
    volume=NAME            a volume that is not named PROJECT.NAME
    image=NAME             an image that others have imported, or a pull that replaces one that they use
    registry=HOST          the server's login for a registry
    feed=CLUSTER/SERVICE   a name in the discovery feed
    auth=PROJECT/APP       another project's app for forward authentication

These can make the key root on a node: capability=NAME, path=HOST_PATH, device=PATH, deploy-url, and system-images for
file trees and booting images. A refused deployment prints the grants that it needs.`

func keyGrantCommand(cli *kit.CLI) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use:     "grant KEY GRANT...",
		Short:   "Give the key of a project a host, a port or a privilege",
		Long:    keyGrantLong,
		Example: "  muster key grant ci host=www.shop.example port=2222\n  muster key grant ci port=2222 --remove",
		Args:    kit.MinimumArgs(2, "a key's id or name, and grants"),
		RunE: func(c *cobra.Command, args []string) error {
			in := model.GrantAccessKeyInput{ID: args[0], Add: args[1:]}
			if remove {
				in.Add, in.Remove = nil, in.Add
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			k, err := api.GrantAccessKey(c.Context(), in)
			if err != nil {
				return err
			}
			warnOfGrants(cli, k.Scope)
			return cli.PrintResult(k, func(w io.Writer) { printKeys(cli, w, k) })
		},
	}
	c.Flags().BoolVar(&remove, "remove", false, "take the grants away; what runs is not changed")
	return c
}

func warnOfGrants(cli *kit.CLI, scope model.KeyScope) {
	for _, warning := range scope.Warnings() {
		cli.Notify("warning: %s", output.OneLine(warning))
	}
}

package image

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagepull"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const imagePullLong = `Pull an image from its registry to the server, for the architectures of the nodes. Nodes
get it from the server, so that restarts never depend on the registry.

A launch pulls an image that the server lacks by itself. Use this command to update an
image whose tag has moved: new instances get the new version, and existing ones keep
theirs. The pull continues if this command is interrupted, and resumes after a failure.`

const imagePullExamples = `  muster image pull nginx
  muster image pull registry.example/acme/web:1.4 --as web`

func imagePullCommand(cli *kit.CLI) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:         "pull REFERENCE",
		Short:       "Pull an image from its registry to the server",
		Long:        imagePullLong,
		Example:     imagePullExamples,
		Args:        kit.ExactArgs(1, "the reference of an image, such as nginx:1.27"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in := model.PullImageInput{Reference: args[0], Name: name}
			if err := in.Validate(); err != nil {
				return err
			}
			pull := func(api *client.Client, ctx context.Context) (*client.Image, error) {
				return imagepull.Pull(ctx, cli, api, in)
			}
			return kit.PrintQuery(c.Context(), cli, pull, printImageRow)
		},
	}
	c.Flags().StringVar(&name, "as", "", "`NAME` of the image on the server; if unset, the reference")
	return c
}

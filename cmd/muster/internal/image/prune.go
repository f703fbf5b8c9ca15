package image

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const imagePruneLong = `Remove the pulled images that no instance and no release in the history of an app uses,
so every rollback remains possible. Images that were imported or built cannot be pulled
again, and are removed only with --all.

With --retain-images, the server removes unused pulled images by itself.`

func imagePruneCommand(cli *kit.CLI) *cobra.Command {
	var in model.PruneImagesInput
	c := &cobra.Command{
		Use:         "prune",
		Short:       "Remove unused images from the server",
		Long:        imagePruneLong,
		Example:     "  muster image prune --plan\n  muster image prune --all --older-than 30d",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			images, err := api.PruneImages(c.Context(), in)
			if err != nil {
				return err
			}
			switch count := output.FormatCount(len(images), "image"); {
			case len(images) == 0 && !in.Imported:
				cli.Notify("no pulled image to remove; --all includes imported and built ones")
			case in.Plan:
				cli.Notify("would remove %s", count)
			default:
				cli.Notify("removed %s", count)
			}
			return cli.PrintResult(images, func(w io.Writer) {
				if len(images) > 0 {
					printImages(w, images)
				}
			})
		}),
	}
	f := c.Flags()
	f.BoolVarP(&in.Imported, "all", "a", false, "also remove unused images that were imported or built")
	f.DurationVar(&in.OlderThan, "older-than", 0, "remove only images that the server got at least this long ago")
	f.BoolVar(&in.Plan, "plan", false, "list the images, and remove nothing")
	return c
}

package image

import (
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
)

// Command returns `muster image`.
func Command(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("IMAGE", completeImages)
	return kit.NewGroup("image", "Images: root file systems for instances",
		imagePullCommand(cli), imageImportCommand(cli), imageBuildCommand(cli), imageListCommand(cli),
		imageShowCommand(cli), imagePruneCommand(cli),
		imageRemoveCommand(cli), imageLoginCommand(cli), imageLoginsCommand(cli), imageLogoutCommand(cli),
		buildDebianCommand(cli), buildMinimalCommand(cli))
}

func stateDirFlag(c *cobra.Command, dir *string) {
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(dir, "state-dir", nodeimage.DefaultStateDir, "the agent's `DIRECTORY`, which contains its images")
	})
}

const imageListLong = `List the images on the server. Every node can run them and downloads them when needed.
SHARED is the part of SIZE that other images have too; removing an image frees OWN.
With --local, list the images in this machine's state directory instead.`

func imageListCommand(cli *kit.CLI) *cobra.Command {
	var dir string
	var local bool
	c := &cobra.Command{
		Use: "list", Short: "List the images", Long: imageListLong, Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			if local {
				return listLocalImages(cli, dir)
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			images, err := kit.Collect(api.AllImages(c.Context()))
			if err != nil {
				return err
			}
			if len(images) == 0 {
				cli.Notify("the server has no images; muster node list shows the images of each node")
			}
			return cli.PrintResult(images, func(w io.Writer) { printImages(w, images) })
		},
	}
	c.Flags().BoolVar(&local, "local", false, "list the images in this machine's state directory")
	stateDirFlag(c, &dir)
	return c
}

func printImageRow(w io.Writer, image *client.Image) { printImages(w, []*client.Image{image}) }

func printImages(w io.Writer, images []*client.Image) {
	t := &output.Table{}
	t.AddRow("NAME", "DIGEST", "SIZE", "SHARED", "OWN", "UNPACKED", "BOOTS", "IMPORTED", "SOURCE")
	for _, i := range images {
		t.AddRow(i.Name, phrase.ShortDigest(i.Digest), phrase.Size(i.Size), phrase.Size(i.SharedSize),
			phrase.Size(i.Size-i.SharedSize),
			phrase.Size(i.UnpackedSize), output.FormatBool(i.Boot), i.ImportedAt.Format(time.RFC3339), i.Source)
	}
	t.Print(w)
}

const imageRemoveLong = `Remove an image from the server. No new instance can be launched from it. Existing
instances continue to run and can be stopped and started: the server and the nodes keep
the image until the last of these instances is terminated.`

func imageRemoveCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "remove IMAGE", Short: "Remove an image from the server",
		Long: imageRemoveLong, Args: kit.ExactArgs(1, "the name of an image"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			removed, err := api.RemoveImage(c.Context(), args[0])
			if err != nil {
				return err
			}
			if removed.UsedBy > 0 {
				cli.Notify(
					"used by %s; its archive is kept until the last one is terminated",
					output.FormatCount(removed.UsedBy, "instance"))
			}
			return cli.PrintResult(removed, func(w io.Writer) { printImageRow(w, removed.Image) })
		}),
	}
}

package image

import (
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/internal/text/units"
)

// DefaultStateDir is the agent's default directory for instances and images.
const DefaultStateDir = "/var/lib/muster"

// Command returns `muster image`.
func Command(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("IMAGE", completeImages)
	return kit.NewGroup("image", "Images: root file systems for instances",
		imagePullCommand(cli), imageImportCommand(cli), imageBuildCommand(cli), imageListCommand(cli),
		imageShowCommand(cli), imagePruneCommand(cli),
		imageRemoveCommand(cli), imageLoginCommand(cli), imageLoginsCommand(cli), imageLogoutCommand(cli),
		buildDebianCommand(cli), buildMinimalCommand(cli))
}

// DeclareLimitFlags declares the limits for images, which server and agent share.
func DeclareLimitFlags(f *pflag.FlagSet, l *archive.Limits) {
	*l = l.WithDefaults()
	flagvalue.SizeVar(f, &l.Upload, "max-image-upload", units.Byte, "maximum size of an image's archive")
	flagvalue.SizeVar(f, &l.Unpacked, "max-image-size", units.Byte, "maximum size of an image's files")
	f.IntVar(&l.Entries, "max-image-entries", l.Entries, "maximum number of files, directories and links in an image")
	f.IntVar(&l.Ratio, "max-image-ratio", l.Ratio,
		"maximum ratio of an image's unpacked size to the size of its archive")
}

func stateDirFlag(c *cobra.Command, dir *string) {
	kit.DeclareSettings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(dir, "state-dir", DefaultStateDir, "the agent's `DIRECTORY`, which contains its images")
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

// FormatName returns an image's name, with the digest if it came from the server.
func FormatName(name, digest string) string {
	if digest == "" {
		return name
	}
	return name + " (" + phrase.ShortDigest(digest) + ")"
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

package image

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/imageupload"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

const imageImportLong = `Import an image to the server. The source is a tar file (plain, or compressed with gzip,
zstd or xz), a directory with a root file system, the URL of a tar file, which this command
downloads, or - for a tar file on standard input.

Its content may be a system image, as of docker export, or an image with layers and its
configuration: the result of docker save, or an OCI layout.

If the name exists already, it refers to the new image from now on. Existing instances
keep the old one.`

const imageImportExamples = `  muster image import debian ./debian.tar.zst
  docker save shop | muster image import shop -
  muster image import debian /srv/trees/bookworm
  muster image import web https://images.example/web.tar.gz --sha256 9f86d0818…`

func imageImportCommand(cli *kit.CLI) *cobra.Command {
	var digest string
	c := &cobra.Command{
		Use: "import NAME TARBALL|DIRECTORY|URL", Short: "Import an image to the server",
		Long: imageImportLong, Example: imageImportExamples,
		Args:        kit.ExactArgs(2, "a name and the source of the image"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := model.CheckName("name", args[0]); err != nil {
				return err
			}
			if digest = strings.TrimPrefix(strings.ToLower(digest), "sha256:"); digest != "" {
				if err := model.CheckDigest("--sha256", "sha256:"+digest); err != nil {
					return err
				}
			}
			return importImage(c.Context(), cli, imageupload.Import{
				Name:   args[0],
				From:   args[1],
				Source: imageupload.SourceOf(args[1]),
				Digest: digest,
			})
		},
	}
	c.Flags().StringVar(&digest, "sha256", "", "expected SHA-256 `DIGEST` of the tar file")
	return c
}

func importImage(ctx context.Context, cli *kit.CLI, in imageupload.Import) error {
	upload := func(api *client.Client, ctx context.Context) (*client.Image, error) {
		return imageupload.Upload(ctx, cli, api, in)
	}
	return kit.PrintQuery(ctx, cli, upload, printImageRow)
}

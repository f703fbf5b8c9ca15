package image

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagebuild"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
)

const imageBuildLong = `Build the Dockerfile of a directory with docker, podman or buildah, whichever this machine
has, and import the image to the server. No registry is needed, and only layers that the
server lacks are sent. Arguments after -- are passed to the builder.`

const imageBuildExamples = `  muster image build ./shop
  muster image build . --as shop -f deploy/Dockerfile -- --build-arg VERSION=1.4 --platform linux/arm64`

func imageBuildCommand(cli *kit.CLI) *cobra.Command {
	var b imagebuild.Build
	c := &cobra.Command{
		Use:         "build DIRECTORY [-- ARGUMENT...]",
		Short:       "Build a Dockerfile and import the image",
		Long:        imageBuildLong,
		Example:     imageBuildExamples,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			if at := c.ArgsLenAtDash(); at >= 0 {
				args, b.Extra = args[:at], args[at:]
			}
			if len(args) != 1 {
				return exit.UsageError(
					"give one directory, such as . for this one; put arguments of the builder after --")
			}
			if err := b.Prepare(args[0]); err != nil {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			images, err := (&imagebuild.Builder{CLI: cli, API: api}).BuildImage(c.Context(), b, []string{b.Name})
			if err != nil {
				return err
			}
			return cli.PrintResult(images[0], func(w io.Writer) { printImages(w, images) })
		},
	}
	f := c.Flags()
	f.StringVar(&b.Name, "as", "", "`NAME` of the image on the server; if unset, that of the directory")
	f.StringVarP(&b.File, "file", "f", "", "`FILE` with the instructions; if unset, Dockerfile in the directory")
	f.StringVar(&b.Builder, "builder", "",
		"`PROGRAM` to build with: docker, podman or buildah; if unset, the first found")
	return c
}

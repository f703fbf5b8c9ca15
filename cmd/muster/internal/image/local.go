//go:build linux && !client

package image

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

func listLocalImages(cli *kit.CLI, dir string) error {
	images, err := nodeimage.OpenStore(dir).List()
	if err != nil {
		return err
	}
	if images == nil {
		images = []image.Image{}
	}
	return cli.PrintResult(images, func(w io.Writer) { printLocalImages(w, images) })
}

func printLocalImages(w io.Writer, images []image.Image) {
	t := &output.Table{}
	t.AddRow("NAME", "MADE FROM", "CREATED", "PATH")
	for _, i := range images {
		created := ""
		if !i.Created.IsZero() {
			created = i.Created.Format(time.RFC3339)
		}
		t.AddRow(i.Name, i.Source, created, i.Path)
	}
	t.Print(w)
}

func buildMinimalCommand(cli *kit.CLI) *cobra.Command {
	var dir, busybox string
	c := &cobra.Command{
		Use: "build-minimal", Short: "Create the local image minimal from a static busybox",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.UsesOnly("output"),
		RunE: func(c *cobra.Command, _ []string) error {
			made, err := nodeimage.BuildMinimal(c.Context(), dir, busybox)
			if err != nil {
				return err
			}
			return cli.PrintResult(made, func(w io.Writer) { printLocalImages(w, []image.Image{made}) })
		},
	}
	stateDirFlag(c, &dir)
	c.Flags().StringVar(&busybox, "busybox", "", "`PATH` of a static busybox; if unset, it is searched in PATH")
	return c
}

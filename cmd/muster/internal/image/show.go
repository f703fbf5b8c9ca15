package image

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
)

func imageShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "show IMAGE",
		Short: "Show an image of the server and its configuration",
		Args:  kit.ExactArgs(1, "the name of an image"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).Image, args[0],
				func(w io.Writer, image *client.Image) { printImage(cli, w, image) })
		},
	}
}

func printImage(cli *kit.CLI, w io.Writer, i *client.Image) {
	kind := "container image"
	if i.OCI == nil {
		kind = "system image"
	}
	shown := []string{
		"name", i.Name, "kind", kind,
		"digest", i.Digest, "source", i.Source, "imported", i.ImportedAt.Format(time.RFC3339),
		"size", fmt.Sprintf("%s, of which %s are shared with other images", phrase.Size(i.Size),
			phrase.Size(i.SharedSize)),
		"unpacked", phrase.Size(i.UnpackedSize), "boots", output.FormatBool(i.Boot),
	}
	if o := i.OCI; o != nil {
		c, check := o.Config, ""
		var ports []string
		for _, p := range c.Ports {
			ports = append(ports, fmt.Sprintf("%d/%s", p.Port, strings.ToLower(string(p.Protocol))))
		}
		if c.Check != nil {
			check = fmt.Sprintf("%s, every %s", output.QuoteCommand(c.Check.Command), c.Check.Interval)
		}
		shown = append(shown,
			"architectures", strings.Join(o.Architectures, ", "), "layers", strconv.Itoa(len(o.Layers)),
			"entrypoint", output.QuoteCommand(c.Entrypoint), "command", output.QuoteCommand(c.Command),
			"environment", strings.Join(c.EnvNames, ", "), "user", c.User, "directory", c.Dir,
			"stop signal", c.StopSignal, "ports", strings.Join(ports, ", "), "volumes", strings.Join(c.Volumes, ", "),
			"health check", check, "labels", output.FormatPairs(c.Labels))
	}
	output.PrintFields(w, cli.Painter(), shown...)
}

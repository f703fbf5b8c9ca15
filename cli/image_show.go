package cli

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
)

func (a *app) imageShowCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "show IMAGE",
		Short: "Show an image of the server and its configuration",
		Args:  exactly(1, "the name of an image"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			image, err := api.Image(c.Context(), args[0])
			if err != nil {
				return err
			}
			return a.write(image, func(w io.Writer) { a.printImage(w, image) })
		},
	}
}

func (a *app) printImage(w io.Writer, i *client.Image) {
	kind := "container image"
	if i.OCI == nil {
		kind = "file tree"
	}
	shown := []string{
		"name", i.Name, "kind", kind,
		"digest", i.Digest, "source", i.Source, "imported", i.ImportedAt.Format(time.RFC3339),
		"size", fmt.Sprintf("%s, of which %s are shared with other images", size(i.Size), size(i.SharedSize)),
		"unpacked", size(i.UnpackedSize), "boots", yesOrNo(i.Boot),
	}
	if o := i.OCI; o != nil {
		c, check := o.Config, ""
		var ports []string
		for _, p := range c.Ports {
			ports = append(ports, fmt.Sprintf("%d/%s", p.Port, strings.ToLower(string(p.Protocol))))
		}
		if c.Check != nil {
			check = fmt.Sprintf("%s, every %s", words(c.Check.Command), c.Check.Interval)
		}
		shown = append(shown,
			"architectures", strings.Join(o.Architectures, ", "), "layers", strconv.Itoa(len(o.Layers)),
			"entrypoint", words(c.Entrypoint), "command", words(c.Command),
			"environment", strings.Join(c.EnvNames, ", "), "user", c.User, "directory", c.Dir,
			"stop signal", c.StopSignal, "ports", strings.Join(ports, ", "), "volumes", strings.Join(c.Volumes, ", "),
			"health check", check, "labels", pairs(c.Labels))
	}
	fields(w, a.painter(), shown...)
}

package cli

import (
	"io"
	"path/filepath"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/internal/phrase"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/archive"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/units"
)

// defaultStateDir is the agent's default directory for instances and images.
const defaultStateDir = "/var/lib/muster"

func (a *app) imageCommand() *cobra.Command {
	return group("image", "Images: root file systems for instances",
		a.imagePullCommand(), a.imageImportCommand(), a.imageBuildCommand(), a.imageListCommand(), a.imageShowCommand(),
		a.imageRemoveCommand(), a.imageLoginCommand(), a.imageLoginsCommand(), a.imageLogoutCommand(),
		a.buildMinimalCommand())
}

// archiveFlags declares the limits for images, which server and agent share.
func archiveFlags(f *pflag.FlagSet, l *archive.Limits) {
	*l = l.WithDefaults()
	sizeVar(f, &l.Upload, "max-image-upload", units.Byte, "maximum size of an image's archive")
	sizeVar(f, &l.Unpacked, "max-image-size", units.Byte, "maximum size of an image's files")
	f.IntVar(&l.Entries, "max-image-entries", l.Entries, "maximum number of files, directories and links in an image")
	f.IntVar(&l.Ratio, "max-image-ratio", l.Ratio,
		"maximum ratio of an image's unpacked size to the size of its archive")
}

func imagesIn(stateDir string) *image.Store { return image.Open(filepath.Join(stateDir, "images")) }

func stateDirFlag(c *cobra.Command, dir *string) {
	settings(c.Flags(), func(f *pflag.FlagSet) {
		f.StringVar(dir, "state-dir", defaultStateDir, "the agent's `DIRECTORY`, which contains its images")
	})
}

const imageListLong = `List the images on the server. Every node can run them and downloads them when needed.
SHARED is the part of SIZE that other images have too; removing an image frees OWN.
With --local, list the images in this machine's state directory instead.`

func (a *app) imageListCommand() *cobra.Command {
	var dir string
	var local bool
	c := &cobra.Command{
		Use: "list", Short: "List the images", Long: imageListLong, Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			if local {
				return a.listLocalImages(dir)
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			images, err := collect(api.AllImages(c.Context()))
			if err != nil {
				return err
			}
			if len(images) == 0 {
				a.say("the server has no images; muster node list shows the images of each node")
			}
			return a.write(images, func(w io.Writer) { printImages(w, images) })
		},
	}
	c.Flags().BoolVar(&local, "local", false, "list the images in this machine's state directory")
	stateDirFlag(c, &dir)
	return c
}

func printImages(w io.Writer, images []*client.Image) {
	t := &table{}
	t.add("NAME", "DIGEST", "SIZE", "SHARED", "OWN", "UNPACKED", "BOOTS", "IMPORTED", "SOURCE")
	for _, i := range images {
		t.add(i.Name, shortDigest(i.Digest), size(i.Size), size(i.SharedSize), size(i.Size-i.SharedSize),
			size(i.UnpackedSize), yesOrNo(i.Boot), i.ImportedAt.Format(time.RFC3339), i.Source)
	}
	t.print(w)
}

// shortDigest shortens a digest to the length that nodes report.
func shortDigest(digest string) string { return phrase.ShortDigest(digest) }

// imageText returns an image's name, with the digest if it came from the server.
func imageText(name, digest string) string {
	if digest == "" {
		return name
	}
	return name + " (" + shortDigest(digest) + ")"
}

// size formats a number of bytes.
func size(n int64) string {
	switch {
	case n < 1<<10:
		return strconv.FormatInt(n, 10) + " B"
	case n < 1<<20:
		return strconv.FormatInt(n>>10, 10) + " KiB"
	}
	return strconv.FormatInt(n>>20, 10) + " MiB"
}

func (a *app) listLocalImages(dir string) error {
	images, err := imagesIn(dir).List()
	if err != nil {
		return err
	}
	if images == nil {
		images = []image.Image{}
	}
	return a.write(images, func(w io.Writer) { printLocalImages(w, images) })
}

func printLocalImages(w io.Writer, images []image.Image) {
	t := &table{}
	t.add("NAME", "MADE FROM", "CREATED", "PATH")
	for _, i := range images {
		created := ""
		if !i.Created.IsZero() {
			created = i.Created.Format(time.RFC3339)
		}
		t.add(i.Name, i.Source, created, i.Path)
	}
	t.print(w)
}

const imageRemoveLong = `Remove an image from the server. No new instance can be launched from it. Existing
instances continue to run and can be stopped and started: the server and the nodes keep
the image until the last of these instances is terminated.`

func (a *app) imageRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove IMAGE", Short: "Remove an image from the server",
		Long: imageRemoveLong, Args: exactly(1, "the name of an image"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			removed, err := api.RemoveImage(c.Context(), args[0])
			if err != nil {
				return err
			}
			if removed.UsedBy > 0 {
				a.say(
					"used by %s; its archive is kept until the last one is terminated",
					counted(removed.UsedBy, "instance"))
			}
			return a.write(removed, func(w io.Writer) { printImages(w, []*client.Image{removed.Image}) })
		},
	}
}

func (a *app) buildMinimalCommand() *cobra.Command {
	var dir, busybox string
	c := &cobra.Command{
		Use: "build-minimal", Short: "Create the local image minimal from a static busybox",
		Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			made, err := imagesIn(dir).BuildMinimal(c.Context(), busybox)
			if err != nil {
				return err
			}
			return a.write(made, func(w io.Writer) { printLocalImages(w, []image.Image{made}) })
		},
	}
	stateDirFlag(c, &dir)
	c.Flags().StringVar(&busybox, "busybox", "", "`PATH` of a static busybox; if unset, it is searched in PATH")
	return c
}

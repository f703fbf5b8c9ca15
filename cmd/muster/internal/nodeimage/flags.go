package nodeimage

import (
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/text/units"
)

// DefaultStateDir is the agent's default directory for instances and images.
const DefaultStateDir = "/var/lib/muster"

// DeclareLimitFlags declares the limits for images, which server and agent share.
func DeclareLimitFlags(f *pflag.FlagSet, l *archive.Limits) {
	*l = l.WithDefaults()
	flagvalue.SizeVar(f, &l.Upload, "max-image-upload", units.Byte, "maximum size of an image's archive")
	flagvalue.SizeVar(f, &l.Unpacked, "max-image-size", units.Byte, "maximum size of an image's files")
	f.IntVar(&l.Entries, "max-image-entries", l.Entries, "maximum number of files, directories and links in an image")
	f.IntVar(&l.Ratio, "max-image-ratio", l.Ratio,
		"maximum ratio of an image's unpacked size to the size of its archive")
}

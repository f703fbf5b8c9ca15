package seedmark

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/fscall"
)

// origin describes the files that a volume has got from an image, in terms that a copy preserves.
type origin struct {
	Image string `json:"image"`
	// Entries and Bytes limit what is read of a volume that has grown.
	Entries  int    `json:"entries"`
	Bytes    int64  `json:"bytes"`
	Checksum string `json:"checksum"`
	// At is when the volume had nothing but these files, in nanoseconds since 1970. It is 0 before release 0.10.0.
	At int64 `json:"at,omitempty"`
}

// originAttributes returns the names under which an origin may be stored. The first needs CAP_SYS_ADMIN.
func originAttributes() []string { return []string{"trusted.muster.seed", "user.muster.seed"} }

// readOrigin returns the zero value if the volume has none.
func readOrigin(volume *os.Root) origin {
	dir, err := volume.Open(".")
	if err != nil {
		return origin{}
	}
	defer dir.Close()
	for _, name := range originAttributes() {
		var o origin
		text, err := fscall.AttributesOfFile(int(dir.Fd())).Value(name)
		if err == nil && json.Unmarshal(text, &o) == nil {
			return o
		}
	}
	return origin{}
}

// writeOrigin ignores errors: without an origin, copies of the volume keep their files.
func writeOrigin(ctx context.Context, volume *os.Root, entries []fs.DirEntry, image string) {
	o, err := describeContent(ctx, volume, entries, origin{Image: image, Entries: math.MaxInt, Bytes: math.MaxInt64})
	if err != nil {
		return
	}
	o.At = time.Now().UnixNano()
	o.store(volume)
}

func (o origin) store(volume *os.Root) {
	dir, err := volume.Open(".")
	if err != nil {
		return
	}
	defer dir.Close()
	text, _ := json.Marshal(o) // only texts and numbers
	for _, name := range originAttributes() {
		if unix.Fsetxattr(int(dir.Fd()), name, text, 0) == nil {
			return
		}
	}
}

// matches reports whether the top entries of a volume have exactly the files of the image.
func (o origin) matches(ctx context.Context, volume *os.Root, entries []fs.DirEntry) bool {
	now, err := describeContent(ctx, volume, entries, o)
	return err == nil && now == o
}

// describeContent reads the files of a volume. It returns errGrown if there are more than limit has.
func describeContent(ctx context.Context, volume *os.Root, entries []fs.DirEntry, limit origin) (origin, error) {
	o, sum := origin{Image: limit.Image, At: limit.At}, sha256.New()
	add := func(path string, info fs.FileInfo) error {
		o.Entries++
		if info.Mode().IsRegular() {
			o.Bytes += info.Size()
		}
		if o.Entries > limit.Entries || o.Bytes > limit.Bytes {
			return errGrown
		}
		return hashEntry(sum, volume, path, info)
	}
	for _, e := range entries {
		if err := walkTree(ctx, volume, e.Name(), add); err != nil {
			return origin{}, err
		}
	}
	o.Checksum = fmt.Sprintf("%x", sum.Sum(nil))
	return o, nil
}

func hashEntry(sum io.Writer, volume *os.Root, path string, info fs.FileInfo) error {
	_, _ = fmt.Fprintf(sum, "%q %d\n", path, info.Mode())
	if info.Mode().Type() == fs.ModeSymlink {
		target, err := volume.Readlink(path)
		_, _ = fmt.Fprintf(sum, "%q\n", target)
		return err
	}
	if !info.Mode().IsRegular() {
		return nil
	}
	_, _ = fmt.Fprintln(sum, info.Size(), info.ModTime().Unix())
	file, err := volume.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // a lease must not block it
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = io.CopyN(sum, file, info.Size())
	return err
}

package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
)

// Defaults of Limits.
const (
	DefaultUpload   = 4 << 30
	DefaultUnpacked = 8 << 30
	DefaultEntries  = 500_000
	DefaultRatio    = 100
)

// ratioFrom is the unpacked size in bytes up to which the ratio is not checked, because small archives may compress
// well.
const ratioFrom = 64 << 20

// Limits bound how much is read from an archive. The zero value works.
type Limits struct {
	Upload   int64 // bytes of the archive as received; 0: DefaultUpload, 4 GiB
	Unpacked int64 // bytes of all files together; 0: DefaultUnpacked, 8 GiB
	Entries  int   // files, directories and links; 0: DefaultEntries, 500,000
	Ratio    int   // unpacked bytes per byte of the archive, checked after 64 MiB are unpacked; 0: DefaultRatio
	Size     int64 // size of the whole archive in bytes, for Ratio; 0: unknown, Ratio uses the bytes read so far
	Fixed    bool  // the limits cannot be raised, so errors don't suggest it
}

// WithDefaults returns the limits with every default filled in.
func (l Limits) WithDefaults() Limits {
	l.Upload = cmp.Or(l.Upload, DefaultUpload)
	l.Unpacked = cmp.Or(l.Unpacked, DefaultUnpacked)
	l.Entries = cmp.Or(l.Entries, DefaultEntries)
	l.Ratio = cmp.Or(l.Ratio, DefaultRatio)
	return l
}

// raise returns the end of an error message that names the flag to raise a limit. It is empty when the limits are
// fixed.
func (l Limits) raise(setting string) string {
	if l.Fixed {
		return ""
	}
	return ", or raise the limit, --max-image-" + setting
}

// bombs reports whether the unpacked size is too large for the packed size.
func (l Limits) bombs(unpacked, packed int64) bool {
	return unpacked > ratioFrom && unpacked > int64(l.Ratio)*packed
}

// bomb returns the error for an archive that exceeds the ratio.
func (l Limits) bomb() error {
	return &Refused{
		Large: true,
		Why: fmt.Sprintf("unpacks to more than %d times its size, as a decompression bomb does: "+
			"leave out sparse files%s", l.Ratio, l.raise("ratio")),
	}
}

// Refused is the error for an archive that is invalid or too large.
type Refused struct {
	Entry string // its name in the archive; empty: the error is about the whole archive
	Why   string // the problem and the next step
	Large bool   // a limit was exceeded
}

// Error returns the message.
func (r *Refused) Error() string {
	if r.Entry == "" {
		return "the archive " + r.Why
	}
	return fmt.Sprintf("the entry %.300q of the archive %s", r.Entry, r.Why)
}

// at adds the name of the entry to a Refused error.
func at(entry string, err error) error {
	if refused, ok := errors.AsType[*Refused](err); ok {
		named := *refused
		named.Entry = entry
		return &named
	}
	return err
}

// counter counts the bytes read from the archive and fails when they exceed the upload limit.
type counter struct {
	from   io.Reader
	read   int64
	limits Limits
	err    error // error of the source, not the fault of the archive
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		c.err = err
	}
	c.read += int64(n)
	if err := c.limits.CheckUpload(c.read); err != nil {
		return 0, err
	}
	return n, err
}

// CheckUpload returns a *Refused if an archive of a size in bytes exceeds Upload.
func (l Limits) CheckUpload(size int64) error {
	limit := l.WithDefaults().Upload
	if size <= limit {
		return nil
	}
	return &Refused{
		Large: true,
		Why:   fmt.Sprintf("has more than %d bytes: leave out unneeded files%s", limit, l.raise("upload")),
	}
}

// ratio fails when the unpacked size exceeds the ratio.
type ratio struct {
	from  io.Reader
	in    *counter
	out   int64
	holes int64 // bytes of out that take no space
}

func (r *ratio) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.out += int64(n)
	if limits := r.in.limits; limits.bombs(r.out-r.holes, max(r.in.read, limits.Size)) {
		return 0, limits.bomb()
	}
	return n, err
}

// CheckSum applies the limits to the sum of an image's layers: bytes of their archives, bytes of their files, and
// entries. The error is a *Refused.
func (l Limits) CheckSum(size, unpacked int64, entries int) error {
	l = l.WithDefaults()
	exceeds := func(what string, limit int64, setting string) error {
		const why = "has layers with more than %d %s together: leave out unneeded files%s"
		return &Refused{Large: true, Why: fmt.Sprintf(why, limit, what, l.raise(setting))}
	}
	switch {
	case size > l.Upload:
		return exceeds("bytes", l.Upload, "upload")
	case unpacked > l.Unpacked:
		return exceeds("bytes of files", l.Unpacked, "size")
	case entries > l.Entries:
		return exceeds("entries", int64(l.Entries), "entries")
	case l.bombs(unpacked, size):
		return l.bomb()
	}
	return nil
}

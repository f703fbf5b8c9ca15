package volumetar

import (
	"bufio"
	"compress/gzip"
	"errors"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
)

var errIncomplete = errors.New("the tar file ends too early: check the program that writes it")

// decompress returns the tar file in a stream, which may be compressed.
func decompress(from io.Reader) (io.ReadCloser, error) {
	r := bufio.NewReaderSize(from, 256<<10)
	start, err := r.Peek(10)
	if len(start) == 0 && errors.Is(err, io.EOF) {
		return nil, errors.New("the input is empty: check the program that writes the tar file")
	}
	switch magic := string(start); {
	case strings.HasPrefix(magic, "\x1f\x8b"):
		return gzip.NewReader(r)
	case strings.HasPrefix(magic, "\x28\xb5\x2f\xfd"):
		unzip, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<20))
		if err != nil {
			return nil, err
		}
		return unzip.IOReadCloser(), nil
	case strings.HasPrefix(magic, "\xfd7zXZ\x00"), strings.HasPrefix(magic, "PK\x03\x04"),
		strings.HasPrefix(magic, "BZh") && strings.HasSuffix(magic, "1AY&SY"):
		return nil, errors.New("the input is compressed with xz, bzip2 or zip: use tar with gzip, zstd or neither")
	}
	return io.NopCloser(r), nil
}

// guardedReader fails before the disk of dir is full, and at the end of its input. Package tar would take an input that
// ends between two entries for complete.
type guardedReader struct {
	from      io.Reader
	dir       string
	unchecked int
}

func (r *guardedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		if n == 0 {
			return 0, errIncomplete
		}
		err = nil
	}
	if r.unchecked += n; r.unchecked < 1<<20 {
		return n, err
	}
	r.unchecked = 0
	if disk, err := diskreserve.Measure(r.dir); err == nil && disk.Free < diskreserve.UnpackMargin(disk.Size) {
		return 0, errors.New("the disk is almost full: free disk space")
	}
	return n, err
}

package backup

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"
)

// Writer writes a backup to a stream.
type Writer struct {
	to      io.Writer
	sum     hash.Hash // of what is written to it, for the seal
	tar     *tar.Writer
	zipped  *zstd.Encoder
	sums    bytes.Buffer
	created time.Time
}

// NewWriter starts a backup by writing its manifest.
func NewWriter(to io.Writer, m Manifest) (*Writer, error) {
	sum := sha256.New()
	zipped, err := zstd.NewWriter(io.MultiWriter(to, sum),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return nil, fmt.Errorf("begin to compress: %w", err)
	}
	w := &Writer{to: to, sum: sum, tar: tar.NewWriter(zipped), zipped: zipped, created: m.CreatedAt}
	m.Format = Format
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("write the description: %w", err)
	}
	return w, w.Add(manifestName, int64(len(text)), bytes.NewReader(text))
}

// Add adds a file with the next size bytes of from. It fails if there are fewer.
func (w *Writer) Add(name string, size int64, from io.Reader) error {
	sum := sha256.New()
	if err := w.add(name, size, io.TeeReader(from, sum)); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(&w.sums, "%x  %s\n", sum.Sum(nil), name)
	return nil
}

func (w *Writer) add(name string, size int64, from io.Reader) error {
	header := &tar.Header{Name: name, Size: size, Mode: 0o600, ModTime: w.created, Format: tar.FormatPAX}
	if err := w.tar.WriteHeader(header); err != nil {
		return fmt.Errorf("write %s into the backup: %w", name, err)
	}
	if n, err := io.CopyN(w.tar, from, size); err != nil {
		return fmt.Errorf("write %s into the backup, after %d of %d bytes: %w", name, n, size, err)
	}
	return nil
}

// Close completes the backup by writing its checksums. It does not close the underlying stream.
func (w *Writer) Close() error {
	if err := w.add(sumsName, int64(w.sums.Len()), bytes.NewReader(w.sums.Bytes())); err != nil {
		return err
	}
	if err := w.tar.Close(); err != nil {
		return fmt.Errorf("complete the backup: %w", err)
	}
	err := w.zipped.Close()
	if err == nil {
		_, err = w.to.Write(sealOf(w.sum))
	}
	if err != nil {
		return fmt.Errorf("complete the backup: %w", err)
	}
	return nil
}

// Abort releases the resources of a Writer without completing the backup.
func (w *Writer) Abort() {
	w.zipped.Reset(io.Discard)
	_ = w.zipped.Close()
}

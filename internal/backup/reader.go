package backup

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/klauspost/compress/zstd"

	"github.com/muster-cloud/muster/model"
)

// maxText limits the size of the manifest and of the list of checksums, each in bytes.
const maxText = 16 << 20

// entryName matches valid names of entries. None of them leads out of the directory that a backup is unpacked into.
var entryName = regexp.MustCompile(`^(?:[a-z0-9][a-z0-9-]*/)?[a-z0-9][a-z0-9.-]*$`)

// File is one file of a backup. Content can be read only until the callback that received the File returns.
type File struct {
	Name    string
	Size    int64
	Content io.Reader
}

// Read reads a backup to its end and passes each file in it to take. If take is nil, Read only verifies the backup.
// Callers must discard what take received if Read returns an error, because damage may be detected only at the end. The
// error is INVALID if the input is no backup, is truncated or was changed, and CONFLICT if a newer muster wrote it.
// Errors of take and of reading from the source are returned unchanged.
func Read(from io.Reader, take func(m *Manifest, f File) error) (*Manifest, error) {
	source := &sealed{from: from, sum: sha256.New()}
	zipped, err := zstd.NewReader(source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20))
	if err != nil {
		return nil, source.broken(err)
	}
	defer zipped.Close()
	r := &reader{tar: tar.NewReader(zipped), take: take}
	if err := r.manifest(); err != nil {
		return nil, source.broken(err)
	}
	if err := r.files(); err != nil {
		return nil, source.broken(err)
	}
	if _, err := io.Copy(io.Discard, zipped); err != nil {
		return nil, source.broken(err)
	}
	if !source.whole() {
		return nil, source.broken(errors.New("its checksum does not match its content"))
	}
	return &r.is, nil
}

// broken returns the error that Read reports for err. If the backup is at fault, it states the next step.
func (s *sealed) broken(err error) error {
	if known, ok := errors.AsType[*model.Error](err); ok {
		return known
	}
	var failed *takeError
	switch {
	case s.err != nil:
		return s.err
	case errors.As(err, &failed):
		return failed.err
	case errors.Is(err, zstd.ErrMagicMismatch):
		return model.Errorf(model.Invalid,
			"this is not a backup of muster: give a file that muster backup create wrote")
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return model.Errorf(model.Invalid, "the backup is truncated: copy it again, or use another one")
	}
	return model.Errorf(model.Invalid, "the backup is damaged: %w; copy it again, or use another one", err)
}

// takeError wraps an error that take returned.
type takeError struct{ err error }

func (e *takeError) Error() string { return e.err.Error() }

type reader struct {
	tar  *tar.Reader
	take func(*Manifest, File) error
	is   Manifest
	sums bytes.Buffer // checksums of the entries read so far, in the writer's format
}

func (r *reader) manifest() error {
	header, err := r.tar.Next()
	if err != nil {
		return err
	}
	if header.Name != manifestName || header.Size > maxText {
		return model.Errorf(model.Invalid,
			"this is not a backup of muster: give a file that muster backup create wrote")
	}
	text, err := io.ReadAll(r.tar)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(&r.sums, "%x  %s\n", sha256.Sum256(text), manifestName)
	if err := json.Unmarshal(text, &r.is); err != nil {
		return fmt.Errorf("its description cannot be read: %w", err)
	}
	if r.is.Format > Format {
		return model.Errorf(model.Conflict,
			"muster %s wrote this backup in format %d, and this muster reads formats up to %d: use muster %s or newer",
			r.is.Version, r.is.Format, Format, r.is.Version)
	}
	return nil
}

func (r *reader) files() error {
	for {
		header, err := r.tar.Next()
		if err != nil {
			return err // also io.EOF: the checksums are missing
		}
		if header.Name == sumsName {
			return r.compare(header.Size)
		}
		if header.Typeflag != tar.TypeReg || !entryName.MatchString(header.Name) {
			return fmt.Errorf("it has an entry %q", header.Name)
		}
		sum := sha256.New()
		content := io.TeeReader(r.tar, sum)
		if r.take != nil {
			if err := r.take(&r.is, File{header.Name, header.Size, content}); err != nil {
				return r.fault(err)
			}
		}
		if _, err := io.Copy(io.Discard, content); err != nil {
			return err
		}
		_, _ = fmt.Fprintf(&r.sums, "%x  %s\n", sum.Sum(nil), header.Name)
	}
}

// fault returns the read error if take failed because the backup is damaged, and otherwise a takeError.
func (r *reader) fault(err error) error {
	if _, damaged := io.Copy(io.Discard, io.LimitReader(r.tar, 1)); damaged != nil {
		return damaged
	}
	return &takeError{err}
}

// compare checks the stored list of checksums, which has size bytes, against the entries that were read.
func (r *reader) compare(size int64) error {
	if size > maxText {
		return errors.New("its checksums are too long")
	}
	stored, err := io.ReadAll(r.tar)
	if err != nil {
		return err
	}
	if !bytes.Equal(stored, r.sums.Bytes()) {
		return errors.New("its checksums do not match its content")
	}
	if _, err := r.tar.Next(); !errors.Is(err, io.EOF) {
		return errors.Join(errors.New("it has unexpected data after its end"), err)
	}
	return nil
}

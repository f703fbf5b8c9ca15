package upload

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

const (
	// DefaultLimit is the default of Options.Limit. Agents have the same default for downloads.
	DefaultLimit = 1 << 30
	// Grace is the time for which an unused upload is retained.
	Grace = time.Hour

	partial = ".partial-" // prefix of unfinished files, which remain after a crash

	makeRoom = "free space outside the data directory, or try again later; unused uploads are deleted after an hour"
)

// Options are the settings of a Store. Only Dir is required.
type Options struct {
	Dir     string
	Limit   int64 // maximum size of an upload in bytes; default DefaultLimit, 1 GiB
	Reserve int64 // bytes that uploads leave free on the disk; default none
}

// Store stores each upload in a file that is named by its checksum. Its methods are safe for concurrent use.
type Store struct {
	o Options

	mu     sync.Mutex           // held while a file is named or deleted
	unused map[string]time.Time // when Sweep first found an upload unused
}

// Open creates the directory if it is missing, and deletes unfinished files of a crash.
func Open(o Options) (*Store, error) {
	o.Limit = cmp.Or(o.Limit, DefaultLimit)
	if err := os.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, model.Errorf(model.Invalid, "cannot create the directory for uploads: %w", err)
	}
	entries, err := os.ReadDir(o.Dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), partial) {
			err = errors.Join(err, os.Remove(filepath.Join(o.Dir, entry.Name())))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("delete unfinished uploads: %w", err)
	}
	return &Store{o: o, unused: map[string]time.Time{}}, nil
}

// Put stores a file and returns its checksum and size. announced is the size if it is known in advance, otherwise
// negative. verify, unless nil, may refuse the file after it was read. INVALID: it is neither an archive nor an
// executable; LIMIT: it is too large; UNAVAILABLE: the disk is full, or reading failed.
func (s *Store) Put(from io.Reader, announced int64, verify func() error) (checksum string, size int64, err error) {
	if err := s.admit(announced, max(announced, 0)); err != nil {
		return "", 0, s.explain(err)
	}
	source := bufio.NewReaderSize(from, 256<<10)
	if err := checkFormat(source); err != nil {
		return "", 0, s.explain(err)
	}
	err = s.createFile(func(f *os.File) (name string, err error) {
		sum := sha256.New()
		size, err = io.Copy(io.MultiWriter(&admission{store: s}, f, sum), source)
		if err == nil && verify != nil {
			err = verify()
		}
		checksum = hex.EncodeToString(sum.Sum(nil))
		return checksum, err
	})
	if err != nil {
		return "", 0, err
	}
	return checksum, size, nil
}

// createFile stores a file under the name that write returns. After an error, nothing remains.
func (s *Store) createFile(write func(*os.File) (name string, err error)) error {
	f, err := os.CreateTemp(s.o.Dir, partial)
	if err != nil {
		return s.explain(err)
	}
	defer func() {
		_ = f.Close()
		_ = os.Remove(f.Name()) // no effect after the rename
	}()
	name, err := write(f)
	if err == nil {
		err = s.commit(f, name)
	}
	if err != nil {
		return s.explain(err)
	}
	return nil
}

// checkFormat refuses a file that no node could install, by its first bytes.
func checkFormat(source *bufio.Reader) error {
	const tarMagic, tarMagicAt = "ustar", 257
	start, err := source.Peek(tarMagicAt + len(tarMagic))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case len(start) == 0:
		return model.Errorf(model.Invalid, "the upload is empty: send a tar file or an executable")
	case err == nil && string(start[tarMagicAt:]) == tarMagic:
		return nil
	case bytes.HasPrefix(start, []byte("\xef\xbb\xbf#!")):
		return model.Errorf(model.Invalid, "the script has a byte order mark before #!: save it without the mark")
	case bytes.HasPrefix(start, []byte("#!")):
		if line, _, _ := bytes.Cut(start, []byte("\n")); bytes.HasSuffix(line, []byte("\r")) {
			return model.Errorf(model.Invalid, "the script's #! line ends with CRLF: save it with LF line endings")
		}
		return nil
	case bytes.HasPrefix(start, []byte("\x1f\x8b")):
		return checkGzip(source)
	}
	for _, magic := range []string{"\x7fELF", "\x28\xb5\x2f\xfd"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return nil
		}
	}
	for magic, format := range map[string]string{"PK\x03\x04": "zip", "\xfd7zXZ": "xz", "BZh": "bzip2"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return model.Errorf(model.Invalid, "%s files are not unpacked: upload a directory with the "+
				"unpacked files; to deploy the file itself, such as a jar, upload its directory", format)
		}
	}
	return model.Errorf(model.Invalid, "the upload is neither a tar file (plain, gzip or zstd) nor an executable "+
		"(ELF, or a script that starts with #!): upload the directory that contains the file")
}

// checkGzip refuses a gzip file whose content does not start like a tar file.
func checkGzip(source *bufio.Reader) error {
	start, err := source.Peek(64 << 10)
	whole := errors.Is(err, io.EOF)
	if err != nil && !whole {
		return err
	}
	content, err := gzip.NewReader(bytes.NewReader(start))
	if err == nil {
		_, err = tar.NewReader(content).Next()
	}
	if err == nil || !whole && errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return model.Errorf(model.Invalid, "the gzip file holds no tar file, or an empty or damaged one: "+
		"upload the uncompressed executable, or the directory with the files")
}

// admission is a writer that fails when an upload exceeds the limit or the free disk space.
type admission struct {
	store *Store
	size  int64
}

func (a *admission) Write(p []byte) (int, error) {
	a.size += int64(len(p))
	return len(p), a.store.admit(a.size, int64(len(p)))
}

// admit checks the size of an upload, and that the disk has room for its unwritten bytes.
func (s *Store) admit(size, unwritten int64) error {
	if size > s.o.Limit {
		err := model.Errorf(model.Limit, "the upload has more than %d bytes: leave out unneeded files, or raise "+
			"the server's --max-upload and the agents' --artifact-limit", s.o.Limit)
		err.Details = map[string]any{"limit": "upload"}
		return err
	}
	disk, err := diskreserve.Measure(s.o.Dir)
	if err != nil {
		return err
	}
	if disk.Free-unwritten < s.o.Reserve {
		return model.Errorf(model.Unavailable, "the server's disk has %d MiB free, and uploads must leave %d MiB "+
			"for the database; this one has at least %d bytes: %s", disk.Free>>20, s.o.Reserve>>20, size, makeRoom)
	}
	return nil
}

// commit gives a file its final name. It replaces a file of the same checksum, which may have been damaged.
func (s *Store) commit(f *os.File, checksum string) error {
	if err := f.Sync(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := os.Rename(f.Name(), filepath.Join(s.o.Dir, checksum)); err != nil {
		return err
	}
	delete(s.unused, checksum)
	return errors.Join(replace.SyncDir(s.o.Dir), replace.SyncDir(filepath.Dir(s.o.Dir)))
}

// explain adds a code and the next step to an error of Put.
func (s *Store) explain(err error) error {
	if known, ok := errors.AsType[*model.Error](err); ok {
		return known
	}
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) {
		return model.Errorf(model.Unavailable, "the server's disk is full: %s: %w", makeRoom, err)
	}
	return model.Errorf(model.Unavailable, "the upload was not stored: %w; try again", err)
}

// Open opens an upload. NOT_FOUND: it is not stored.
func (s *Store) Open(checksum string) (*os.File, error) {
	if !isChecksum(checksum) {
		return nil, Missing(checksum)
	}
	f, err := os.Open(filepath.Join(s.o.Dir, checksum))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, Missing(checksum)
	}
	return f, err
}

// Missing returns the NOT_FOUND error for an upload.
func Missing(checksum string) error {
	return model.Errorf(model.NotFound, "the server has no upload %.64q: upload the files again", checksum)
}

// Retain protects an upload from Sweep for at least Grace. NOT_FOUND: it is not stored, or is a mount.
func (s *Store) Retain(checksum string) error { return s.retain(checksum, false) }

func (s *Store) retain(checksum string, mount bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unused, checksum)
	f, err := s.Open(checksum)
	if err != nil {
		return err
	}
	defer f.Close()
	if IsMount(f) != mount {
		return Missing(checksum)
	}
	return nil
}

// Sweep deletes the uploads that every call has found unused for Grace, and returns their checksums.
func (s *Store) Sweep(used func(checksum string) bool) (removed []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries, err := os.ReadDir(s.o.Dir)
	for _, entry := range entries {
		checksum := entry.Name()
		switch since, known := s.unused[checksum]; {
		case !isChecksum(checksum), used(checksum):
			delete(s.unused, checksum)
		case !known:
			s.unused[checksum] = time.Now()
		case time.Since(since) >= Grace:
			if failed := os.Remove(filepath.Join(s.o.Dir, checksum)); failed != nil {
				err = errors.Join(err, failed)
				continue
			}
			delete(s.unused, checksum)
			removed = append(removed, checksum)
		}
	}
	return removed, err
}

func isChecksum(text string) bool { return model.CheckDigest("sha256", "sha256:"+text) == nil }

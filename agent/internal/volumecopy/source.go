package volumecopy

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// longestTick is the resolution of the coarsest timestamps. Two writes within it can leave the same time.
const longestTick = 2 * time.Second

// Source answers the requests of copies, of which one at a time may make a pass. It is safe for concurrent use.
type Source struct {
	// Locate returns the directory of a volume, or why it must not be read. With unused, nothing may use the volume.
	Locate func(ctx context.Context, volume string, unused bool) (string, error)
	// Now is the clock by which the kernel dates files.
	Now func() time.Time

	mu      sync.Mutex
	list    string
	entries []*entry
}

// Answer returns the answer to a request. Errors are part of it.
func (s *Source) Answer(ctx context.Context, message []byte) []byte {
	a, err := s.answer(ctx, message)
	if err != nil {
		a = &answer{Failure: err.Error()}
	}
	return encode(a)
}

func (s *Source) answer(ctx context.Context, message []byte) (*answer, error) {
	var q request
	if err := decode(message, &q); err != nil {
		return nil, err
	}
	dir, err := s.Locate(ctx, q.Volume, q.Final)
	if err != nil {
		return nil, err
	}
	root, err := openRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.close()
	if len(q.Parts) > 0 {
		return readParts(root, q.Parts)
	}
	if q.List == "" {
		entries, err := s.listFiles(ctx, root, q.Final)
		if err != nil {
			return nil, err
		}
		q.List = rand.Text()
		s.mu.Lock()
		s.list, s.entries = q.List, entries
		s.mu.Unlock()
	}
	return s.page(q.List, q.From), nil
}

func (s *Source) page(list string, from int) *answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if list != s.list || from < 0 || from > len(s.entries) {
		return &answer{}
	}
	end := from
	for weight := 0; end < len(s.entries) && weight < batchBytes; end++ {
		weight += s.entries[end].weight()
	}
	return &answer{List: list, Entries: s.entries[from:end], More: end < len(s.entries)}
}

// listFiles scans a volume, and marks the files whose next change will show in their times. A write to a mapped file
// sets them only if its page was clean, so all pages are written to the disk first.
func (s *Source) listFiles(ctx context.Context, root handle, final bool) ([]*entry, error) {
	var system unix.Statfs_t
	if err := unix.Fstatfs(int(root), &system); err != nil {
		return nil, err
	}
	var datesAtOnce, unreliable bool
	switch system.Type {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		datesAtOnce = true // others may date a write only when it reaches the disk
	case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC, // their pages are never clean
		unix.NFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.FUSE_SUPER_MAGIC: // another clock
		unreliable = true
	}
	since := s.Now().Add(-longestTick)
	if !final || !datesAtOnce {
		if err := root.syncDisk(); err != nil {
			return nil, err
		}
	}
	entries, err := scan(ctx, root)
	for _, e := range entries {
		synced := !final && e.Stamp.Inode.Device == entries[0].Stamp.Inode.Device
		e.Settled = synced && !unreliable && time.Unix(e.Stamp.Changed.Sec, e.Stamp.Changed.Nsec).Before(since)
	}
	return entries, err
}

func readParts(root handle, parts []part) (*answer, error) {
	a, left := &answer{Parts: make([]content, len(parts))}, int64(batchBytes)
	for k, p := range parts {
		left -= p.Range.Length
		if p.Range.Length < 0 || left < 0 {
			return nil, errors.New("the other node asks for too much at once: upgrade muster on both")
		}
		err := root.visitContent(p.Path, os.O_RDONLY, func(f *os.File) error { return a.Parts[k].read(f, p) })
		if err != nil && !isGone(err) {
			return nil, atPath(p.Path, err)
		}
	}
	return a, nil
}

func (c *content) read(f *os.File, p part) (err error) {
	if c.Blocks, err = readBlocks(f, p.Range); err != nil {
		return err
	}
	for k, block := range c.Blocks {
		if k < len(p.Sums) && sha256.Sum256(block) == p.Sums[k] {
			c.Blocks[k] = nil
		}
	}
	var stat unix.Stat_t
	err = unix.Fstat(int(f.Fd()), &stat)
	c.Stamp = stampOf(&stat)
	return err
}

// readBlocks returns the blocks of a range, as far as the file reaches.
func readBlocks(f *os.File, x extent) ([][]byte, error) {
	data := make([]byte, x.Length)
	n, err := f.ReadAt(data, x.Offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return slices.Collect(slices.Chunk(data[:n], blockBytes)), nil
}

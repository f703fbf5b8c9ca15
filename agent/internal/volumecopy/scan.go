package volumecopy

import (
	"context"
	"errors"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// mostExtents limits the entry of a sparse file. Further holes are copied as zeros.
const mostExtents = 200_000

// scanner lists a tree, which may change meanwhile.
type scanner struct {
	entries []*entry
	first   map[inode]*entry // of files with several names
}

func scan(ctx context.Context, root handle) ([]*entry, error) {
	s := &scanner{first: map[inode]*entry{}}
	err := s.add(ctx, root, ".")
	return s.entries, err
}

func (s *scanner) add(ctx context.Context, h handle, at string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	e, err := s.describe(h, at)
	if err != nil {
		return atPath(at, err)
	}
	s.entries = append(s.entries, e)
	if e.kind() != unix.S_IFDIR {
		return nil
	}
	var names []string
	err = h.open(os.O_RDONLY, func(dir *os.File) (err error) {
		names, err = dir.Readdirnames(-1)
		return err
	})
	if err != nil {
		return atPath(at, err)
	}
	slices.Sort(names)
	for _, name := range names {
		err := h.visit(name, func(child handle) error { return s.add(ctx, child, path.Join(at, name)) })
		if err != nil && !isGone(err) {
			return err
		}
	}
	return nil
}

func (s *scanner) describe(h handle, at string) (e *entry, err error) {
	var stat unix.Stat_t
	if err := unix.Fstat(int(h), &stat); err != nil {
		return nil, err
	}
	e = &entry{
		Path:     at,
		Mode:     stat.Mode,
		UID:      stat.Uid,
		GID:      stat.Gid,
		Device:   stat.Rdev,
		Accessed: timestamp(stat.Atim),
		Stamp:    stampOf(&stat),
	}
	if stat.Nlink > 1 && e.kind() != unix.S_IFDIR {
		if first := s.first[e.Stamp.Inode]; first != nil {
			e.LinkTo = first.Path
			return e, nil
		}
		s.first[e.Stamp.Inode] = e
	}
	if e.Attributes, err = readAttributes(h, at); err != nil {
		return nil, err
	}
	switch {
	case e.kind() == unix.S_IFLNK:
		target := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(int(h), "", target)
		e.Target = string(target[:max(n, 0)])
		return e, err
	case e.kind() != unix.S_IFREG || stat.Size == 0:
	case stat.Blocks*512 < stat.Size:
		err = h.open(os.O_RDONLY, e.findData)
	default:
		e.Data = []extent{{0, stat.Size}}
	}
	return e, err
}

// findData sets the extents of a sparse file.
func (e *entry) findData(f *os.File) error {
	for end := int64(0); end < e.Stamp.Size; {
		start, err := f.Seek(end, unix.SEEK_DATA)
		if err == nil {
			end, err = f.Seek(start, unix.SEEK_HOLE)
		}
		switch {
		case errors.Is(err, unix.ENXIO) || start >= e.Stamp.Size:
			return nil
		case err != nil:
			return err
		case end > e.Stamp.Size || len(e.Data) == mostExtents:
			end = e.Stamp.Size
		}
		e.Data = append(e.Data, extent{start, end - start})
	}
	return nil
}

func (e *entry) kind() uint32 { return e.Mode & unix.S_IFMT }

func stampOf(stat *unix.Stat_t) stamp {
	return stamp{
		Inode:    inode{stat.Dev, stat.Ino},
		Size:     stat.Size,
		Modified: timestamp(stat.Mtim),
		Changed:  timestamp(stat.Ctim),
	}
}

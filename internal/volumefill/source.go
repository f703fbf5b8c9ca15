package volumefill

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"unicode/utf8"
)

// source is the listing of a local file or directory.
type source struct {
	root    string
	entries map[string]entry // empty if it does not exist
	skipped []string
}

func scanSource(ctx context.Context, path string) (*source, error) {
	root, err := filepath.EvalSymlinks(path)
	s := &source{root: root, entries: map[string]entry{}}
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return nil, err
	}
	return s, filepath.Walk(root, func(file string, info fs.FileInfo, err error) error {
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if len(s.entries) == maxEntries {
			return fmt.Errorf("it has more than %d files: use a named volume, and fill it with muster cp", maxEntries)
		}
		return s.addEntry(file, info)
	})
}

func (s *source) addEntry(file string, info fs.FileInfo) error {
	name, err := filepath.Rel(s.root, file)
	if err != nil {
		return err
	}
	e := attributesOf(info)
	switch kind := info.Mode().Type(); {
	case kind.IsDir():
		e.Content = directory
	case kind == fs.ModeSymlink:
		e.Content, err = os.Readlink(file)
		e.Content = linkPrefix + e.Content
	case kind.IsRegular():
		e.Content, e.Size, err = hashFile(file)
	case name == ".":
		return errors.New("it is neither a file nor a directory")
	default:
		s.skipped = append(s.skipped, name)
		return nil
	}
	if !utf8.ValidString(name + e.Content) {
		return fmt.Errorf("the name or the target of %q is not UTF-8: rename it", name)
	}
	s.entries[name] = e
	return err
}

func attributesOf(info fs.FileInfo) entry {
	stat := info.Sys().(*syscall.Stat_t) //nolint:forcetypeassert // on Linux it is nothing else
	return entry{
		Mode: info.Mode() &^ fs.ModeType,
		UID:  int(stat.Uid),
		GID:  int(stat.Gid),
		Time: info.ModTime().UTC(),
	}
}

func hashFile(path string) (content string, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()
	return hashContent(f)
}

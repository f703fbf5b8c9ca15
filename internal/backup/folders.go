package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"golang.org/x/sync/errgroup"
)

// Tree is a place whose directories can be listed. All Repositories of this package implement it.
type Tree interface {
	Repositories
	// Folders returns the names of the directories in dir; "" is the place itself. A missing directory has none.
	Folders(ctx context.Context, dir string) ([]string, error)
	// Sizes is Walk that returns the bytes of each file by its name.
	Sizes(ctx context.Context, dir string) (map[string]int64, error)
	// Paths is Sizes by the paths relative to the place.
	Paths(ctx context.Context, dir string) (map[string]int64, error)
	// RemoveAll deletes a directory with its content. A missing one is no error.
	RemoveAll(ctx context.Context, dir string) error
}

var (
	_ Tree = directory{}
	_ Tree = (*bucket)(nil)
)

func (d directory) Folders(_ context.Context, dir string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(d.path, dir))
	for _, e := range entries {
		if info, err := os.Stat(filepath.Join(d.path, dir, e.Name())); err == nil && info.IsDir() { // follows links
			names = append(names, e.Name())
		}
	}
	return names, d.missing(err)
}

func (b *bucket) Folders(ctx context.Context, dir string) (names []string, err error) {
	prefix := strings.TrimPrefix(dir+"/", "/")
	entries, err := b.Names(ctx, prefix)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "/") && e.Name != prefix {
			names = append(names, path.Base(e.Name))
		}
	}
	return names, err
}

func (d directory) Sizes(ctx context.Context, dir string) (map[string]int64, error) {
	return sizesByName(d.Walk(ctx, dir))
}

func (b *bucket) Sizes(ctx context.Context, dir string) (map[string]int64, error) {
	return sizesByName(b.Walk(ctx, dir))
}

func (d directory) Paths(_ context.Context, dir string) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := filepath.WalkDir(filepath.Join(d.path, dir), func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || strings.HasPrefix(e.Name(), ".") {
			return d.missing(err)
		}
		info, err := e.Info()
		if err == nil {
			sizes[strings.TrimPrefix(name[len(d.path):], "/")] = info.Size()
		}
		return d.missing(err)
	})
	return sizes, err
}

func (b *bucket) Paths(ctx context.Context, dir string) (map[string]int64, error) {
	return sizesByName(b.listFiles(ctx, dir))
}

func (d directory) RemoveAll(_ context.Context, dir string) error {
	return d.missing(os.RemoveAll(filepath.Join(d.path, dir)))
}

func (b *bucket) RemoveAll(ctx context.Context, dir string) error {
	files, err := b.Paths(ctx, dir)
	if err != nil {
		return err
	}
	removals, ctx := errgroup.WithContext(ctx)
	removals.SetLimit(maxPuts)
	for name := range files {
		removals.Go(func() error { return b.Remove(ctx, name) })
	}
	return removals.Wait()
}

func sizesByName(files []Stored, err error) (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.Name] += f.Size
	}
	return sizes, err
}

// ListServers returns the backups of servers at the place of a whole cluster, newest first.
func ListServers(ctx context.Context, place Target) ([]Stored, error) {
	all, err := List(ctx, Below(place, ServerFolder), "")
	if errors.Is(err, fs.ErrNotExist) {
		_, err = place.Names(ctx, ServerFolder) // tells an empty place from a missing one
	}
	return all, err
}

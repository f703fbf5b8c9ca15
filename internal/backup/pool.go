package backup

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// ServerFolder has the backups of servers at the place of a whole cluster. No volume can have its name.
const ServerFolder = "_server"

// listSuffix follows the name of a backup in the name of the list of its objects.
const listSuffix = ".list"

// Folder is a directory or a prefix of a bucket, for large files and small ones.
type Folder interface {
	Target
	Repositories
}

// Below returns a folder of a place that this package has opened. It creates nothing.
func Below(place fmt.Stringer, name string) Folder {
	b, isBucket := place.(*bucket)
	if !isBucket {
		return directory{filepath.Join(place.String(), name)}
	}
	below := *b
	below.prefix = path.Join(b.prefix, name) + "/"
	below.place = strings.TrimSuffix(b.place, "/") + "/" + name
	return &below
}

// Pool has the files that the backups of one series share. Each backup has a plain list of its objects there, so a
// server can prune the pool although it cannot decrypt its backups.
type Pool struct {
	Parent Target
	Name   string
}

// Pool returns the pool of the series.
func (s Series) Pool() Pool { return Pool{s.Target, "files-" + s.Cluster + "-" + s.Epoch} }

// ObjectName returns the name in a pool of a file that is named by its content. It changes with the passphrase or the
// recipients, so no backup refers to an object that its key cannot open.
func ObjectName(encryptedFor, file string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(encryptedFor+"\n"+file)))
}

// Folder returns where the objects are read and written.
func (p Pool) Folder() Folder { return Below(p.Parent, p.Name) }

// Sizes returns the bytes of each object and list.
func (p Pool) Sizes(ctx context.Context) (map[string]int64, error) {
	return sizesByName(p.Parent.(Repositories).Walk(ctx, p.Name))
}

// Retain creates the pool, and records which objects a backup needs. Call it before any of them is written.
func (p Pool) Retain(ctx context.Context, backup string, objects []string) error {
	list := strings.NewReader(strings.Join(objects, "\n"))
	return p.Parent.(Repositories).Put(ctx, path.Join(p.Name, backup+listSuffix), list.Size(), list)
}

// PrunePool removes the objects that no backup of the series needs. None may be in the making.
func (s Series) PrunePool(ctx context.Context) error {
	pool := s.Pool()
	unused, err := pool.Sizes(ctx)
	if err != nil || len(unused) == 0 {
		return err
	}
	backups, err := List(ctx, s.Target, s.Cluster)
	if err != nil {
		return err
	}
	for _, b := range backups {
		if _, listed := unused[b.Name+listSuffix]; !listed {
			continue
		}
		objects, err := pool.Objects(ctx, b.Name)
		if err != nil {
			return err
		}
		for _, name := range append(objects, b.Name+listSuffix) {
			delete(unused, name)
		}
	}
	for name := range unused {
		if err := pool.Folder().Delete(ctx, name); err != nil {
			return err
		}
	}
	return pool.Folder().CleanUp(ctx, "")
}

// Objects returns the names of the objects that a backup needs.
func (p Pool) Objects(ctx context.Context, backup string) ([]string, error) {
	list, err := p.Folder().Open(ctx, backup+listSuffix)
	if err != nil {
		return nil, err
	}
	defer list.Close()
	text, err := io.ReadAll(list)
	return strings.Fields(string(text)), err
}

// pruneEndedPools empties the pools of other epochs whose last backup has expired.
func (s Series) pruneEndedPools(ctx context.Context, others []Stored, removed []string) error {
	remains := map[string]bool{s.Epoch: true}
	for _, b := range others {
		remains[b.Epoch] = remains[b.Epoch] || !slices.Contains(removed, b.Name)
	}
	for epoch, inUse := range remains {
		if inUse {
			continue
		}
		ended := Series{Target: s.Target, Cluster: s.Cluster, Epoch: epoch}
		if err := ended.PrunePool(ctx); err != nil {
			return err
		}
	}
	return nil
}

// OthersSize returns the bytes of the backups and pools of all other series at the target.
func (s Series) OthersSize(ctx context.Context) (size int64, err error) {
	all, err := List(ctx, s.Target, "")
	pools := map[string]Pool{}
	for _, b := range all {
		if b.Epoch != s.Epoch {
			size += b.Size
			pools[b.Epoch] = Series{Target: s.Target, Cluster: b.Cluster(), Epoch: b.Epoch}.Pool()
		}
	}
	for _, pool := range pools {
		objects, err := pool.Sizes(ctx)
		if err != nil {
			return 0, err
		}
		for _, bytes := range objects {
			size += bytes
		}
	}
	return size, err
}

package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"github.com/muster-cloud/muster/internal/image/scrub"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// gatherRounds is the number of rounds that complete an object: a manifest comes first, and then names its layers.
const gatherRounds = 2

// Repair fetches the needed files that this member lacks from any member that answers. Some may remain missing.
func (g *Group) Repair(ctx context.Context, needs scrub.Needs) {
	incomplete := func(f *scrub.Folder) bool { return len(f.Incomplete(needs[f.Name()])) > 0 }
	for _, s := range slices.Repeat(g.fileHolders(), gatherRounds) {
		if !slices.ContainsFunc(g.Folders, incomplete) {
			return
		}
		err := g.gatherFiles(ctx, s.Peer, needs)
		if err != nil && ctx.Err() == nil && !errors.Is(err, errNoSpace) {
			g.Logger.Warn("missing files were not copied; retrying", "from", s.ID.Name(), "err", err)
		}
	}
}

// gatherFiles fetches the files that another member has and this one lacks: the needed ones, or all if needs is nil.
func (g *Group) gatherFiles(ctx context.Context, from Peer, needs scrub.Needs) error {
	there, err := g.listFilesOf(ctx, from)
	if err != nil {
		return err
	}
	var failed error
	for _, f := range g.Folders {
		offered := there[f.Name()]
		if err := checkDiffering(ctx, f, offered); err != nil {
			return err
		}
		failed = cmp.Or(failed, g.gatherFolder(ctx, from, f, offered, needs))
	}
	return failed
}

// checkDiffering checks the files that another member has with another size.
func checkDiffering(ctx context.Context, f *scrub.Folder, others map[string]int64) error {
	own, err := f.Sizes()
	for name, size := range own {
		if other, ok := others[name]; ok && other != size {
			err = errors.Join(err, f.CheckIfDue(ctx, name))
		}
	}
	return err
}

// gatherFolder is gatherFiles for one folder. It deletes the files that it has tried from offered.
func (g *Group) gatherFolder(
	ctx context.Context, from Peer, f *scrub.Folder, offered map[string]int64, needs scrub.Needs,
) error {
	if names, err := lackingFiles(f, offered, needs); err != nil || len(names) == 0 {
		return err // without waiting for other copies
	}
	g.copying.Lock()
	defer g.copying.Unlock()
	for range gatherRounds {
		names, err := lackingFiles(f, offered, needs)
		if err != nil {
			return err
		}
		if err := g.fetchFiles(ctx, from, f, names, offered); err != nil {
			return err
		}
		for _, name := range names {
			delete(offered, name)
		}
	}
	return nil
}

func lackingFiles(f *scrub.Folder, offered map[string]int64, needs scrub.Needs) (names []string, err error) {
	own, err := f.Sizes()
	needed := f.Needed(needs[f.Name()])
	for name := range offered {
		if _, has := own[name]; !has && (needs == nil || needed[name]) {
			names = append(names, name)
		}
	}
	return names, err
}

var errDamagedCopy = errors.New("the copy is damaged")

// fetchFiles copies files of another member, unless they are damaged or do not fit. It publishes all together,
// so that no image is seen before its layers. The caller holds g.copying.
func (g *Group) fetchFiles(
	ctx context.Context, from Peer, f *scrub.Folder, names []string, sizes map[string]int64,
) error {
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(sizes[a], sizes[b]) })
	var noSpace error
	fetched := map[string]string{}
	for _, name := range names {
		if !scrub.IsName(name) {
			continue
		}
		if noSpace = g.checkDiskSpace(sizes[name], g.Reserve); noSpace != nil {
			g.lacksSpace.Store(true)
			noSpace = fmt.Errorf("copy the %s of %s: %w", f.Name(), from.ID.Name(), noSpace)
			break
		}
		part, err := g.fetchFile(ctx, from, f, name)
		if errors.Is(err, errDamagedCopy) {
			g.Logger.Warn("a file of another server was refused", "from", from.ID.Name(), "file", name, "err", err)
			continue
		} else if err != nil {
			return fmt.Errorf("copy the %s of %s: %w", f.Name(), from.ID.Name(), err)
		}
		defer os.Remove(part) // no effect after the rename
		fetched[name] = part
	}
	return cmp.Or(g.publishFiles(ctx, from, f, fetched), noSpace)
}

// publishFiles renames temporary files, which are given by their final names.
func (g *Group) publishFiles(ctx context.Context, from Peer, f *scrub.Folder, fetched map[string]string) error {
	if len(fetched) == 0 {
		return nil
	}
	return f.Edit(func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		for name, part := range fetched {
			if err := os.Rename(part, f.Path(name)); err != nil {
				return err
			}
		}
		g.Logger.Info("files were copied", "from", from.ID.Name(), "folder", f.Name(), "count", len(fetched))
		return replace.SyncDir(f.Dir)
	})
}

// fetchFile downloads and verifies a file, and returns its temporary path. If the other member may have damage, it is
// asked to check its file.
func (g *Group) fetchFile(ctx context.Context, from Peer, f *scrub.Folder, name string) (string, error) {
	if err := g.Disk(); err != nil {
		return "", err
	}
	part, err := os.CreateTemp(f.Dir, f.Partial)
	if err != nil {
		return "", err
	}
	path := filesPath + "/" + f.Name() + "/" + name
	fits := func(size int64) error { return g.checkDiskSpace(size, g.Reserve) }
	if err = g.downloadFile(ctx, from, path, part, fits); err == nil {
		if damage := f.Verify(name, io.NewSectionReader(part, 0, math.MaxInt64)); damage != nil {
			err = fmt.Errorf("%w: %w", errDamagedCopy, damage)
		}
	}
	if errors.Is(err, errDamagedCopy) || errors.Is(err, io.ErrUnexpectedEOF) {
		ctx, cancel := context.WithTimeout(ctx, stall)
		defer cancel()
		_ = g.Call(ctx, from, path, true, new(bool)) // the other member then verifies its copy
	}
	if err := errors.Join(err, part.Close()); err != nil {
		return "", errors.Join(err, os.Remove(part.Name()))
	}
	return part.Name(), nil
}

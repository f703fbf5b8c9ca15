package volumes

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/internal/reflink"
	"github.com/muster-cloud/muster/internal/replace"
)

const (
	// clonesDir, in the directory of the volumes, has their clones during a backup.
	clonesDir = ".backup-copy"
	// indexesDir, in the state directory, has a cloneIndex for each volume.
	indexesDir = "backup-indexes"
	// cloneRoom is the free space below which clones are given up, in bytes. While they exist, each block that an app
	// overwrites takes a new one.
	cloneRoom = 128 << 20
)

// errNoClones means that the volumes have to be backed up without clones.
var errNoClones = errors.New("the volumes cannot be cloned")

// backUpClones clones the volumes during the pause, and makes the snapshots of the clones afterwards.
func (p *Part) backUpClones(ctx context.Context, t *volumeTask, copies []*volumeCopy) error {
	dir := filepath.Join(t.dir, clonesDir)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return fmt.Errorf("%w: %w", errNoClones, err)
	}
	defer p.removeClones(t.dir)
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() { cancel(awaitLowRoom(ctx, dir)) })

	clones := make([]*reflink.Copy, len(copies))
	for k, c := range copies {
		clones[k] = reflink.New(filepath.Join(t.dir, c.name), filepath.Join(dir, c.name))
	}
	for range 2 { // the first round may take long, and the second leaves little for the pause
		if _, err := restic.Settle(dir); err != nil { // a clone would block writers while it writes their pages
			return err
		}
		if err := updateClones(ctx, clones); err != nil {
			return err
		}
	}
	var at time.Time
	err := p.whilePaused(ctx, t, func(ctx context.Context) error {
		at = t.now()
		return updateClones(ctx, clones)
	})
	for k := 0; err == nil && k < len(copies); k++ {
		from := t.sourceOf(copies[k], at)
		from.Dir = dir
		err = p.snapshotClone(ctx, t, copies[k], clones[k], from)
	}
	return err
}

func updateClones(ctx context.Context, clones []*reflink.Copy) error {
	for _, clone := range clones {
		if _, err := clone.Update(ctx); ctx.Err() != nil {
			return context.Cause(ctx)
		} else if err != nil {
			return fmt.Errorf("%w: %w", errNoClones, err)
		}
	}
	return nil
}

// awaitLowRoom returns errNoClones as soon as a disk has less than cloneRoom free, or nil when ctx ends.
func awaitLowRoom(ctx context.Context, dir string) error {
	for {
		var disk unix.Statfs_t
		if unix.Statfs(dir, &disk) == nil && int64(disk.Bavail)*disk.Bsize < cloneRoom {
			return fmt.Errorf("%w: their disk has less than %d MiB free", errNoClones, cloneRoom>>20)
		}
		if !delay.Sleep(ctx, 100*time.Millisecond) {
			return nil
		}
	}
}

// cloneIndex describes the clone from which a backup was made. Without it, the next backup reads all files.
type cloneIndex struct {
	Backup string // id
	Files  reflink.Index
}

// snapshotClone makes the backup of a clone. It reads only the files that have changed since the last backup.
func (p *Part) snapshotClone(
	ctx context.Context, t *volumeTask, c *volumeCopy, clone *reflink.Copy, from restic.Source,
) error {
	path := filepath.Join(p.o.StateDir, indexesDir, c.name)
	if last := readCloneIndex(path); last.Backup != "" && last.Backup == from.Parent {
		from.IgnoreInodes = true
		err := clone.ExposeChanges(last.Files, func() error {
			draft := from
			draft.Draft = true
			b, err := t.session.Backup(ctx, draft)
			from.Parent = b.ID
			return err
		})
		if err != nil {
			return err
		}
	}
	b, err := t.session.Backup(ctx, from)
	if err != nil {
		return err
	}
	c.backup = &b
	if err := writeCloneIndex(path, cloneIndex{b.ID, clone.Index()}); err != nil {
		p.o.Logger.Warn("the next backup of a volume will read all files", "volume", c.name, "err", err)
	}
	return nil
}

func readCloneIndex(path string) (index cloneIndex) {
	if text, err := os.ReadFile(path); err != nil || gob.NewDecoder(bytes.NewReader(text)).Decode(&index) != nil {
		return cloneIndex{}
	}
	return index
}

func writeCloneIndex(path string, index cloneIndex) error {
	var text bytes.Buffer
	if err := errors.Join(gob.NewEncoder(&text).Encode(index), os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return err
	}
	return replace.File(path, text.Bytes())
}

// removeClones deletes the clones in the directory of the volumes, and the indexes of volumes that are gone.
func (p *Part) removeClones(volumes string) {
	if err := os.RemoveAll(filepath.Join(volumes, clonesDir)); err != nil {
		p.o.Logger.Warn("the clones of a backup were not deleted; the next backup retries", "err", err)
	}
	indexes, _ := filepath.Glob(filepath.Join(p.o.StateDir, indexesDir, "*"))
	for _, path := range indexes {
		if _, err := os.Lstat(filepath.Join(volumes, filepath.Base(path))); errors.Is(err, fs.ErrNotExist) {
			_ = os.Remove(path)
		}
	}
}

// removeLeftClones deletes the clones of an agent that was killed.
func (p *Part) removeLeftClones(ctx context.Context) {
	host, ok := p.o.Driver.(volumeHost)
	if !ok {
		return
	}
	if names, _ := host.Volumes(ctx); len(names) == 0 { // VolumesDir would create the directory
		return
	}
	if dir, err := host.VolumesDir(); err == nil {
		p.removeClones(dir)
	}
}

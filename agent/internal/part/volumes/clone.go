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

	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/internal/volume/reflink"
)

const (
	// clonesDir, in the directory of the volumes, has their clones or plain copies during a backup.
	clonesDir = ".backup-copy"
	// indexesDir, in the state directory, has a cloneIndex for each volume.
	indexesDir = "backup-indexes"
	// roomInterval is the time between two looks at the free space while local copies exist.
	roomInterval = 100 * time.Millisecond
)

// errNoCopy means that the volumes have to be backed up in another way.
var errNoCopy = errors.New("no local snapshot of the volumes can be made")

// copyMethod is a way to keep the state of a volume beyond the pause.
type copyMethod int

const (
	clonedFiles  copyMethod = iota
	changedFiles            // the others come from the last backup
	allFiles
)

// backUpCopies brings local copies of the volumes up to date during the pause, and makes the snapshots of the copies
// afterwards.
func (p *Part) backUpCopies(ctx context.Context, t *volumeTask, copies []*volumeCopy, method copyMethod) error {
	dir := filepath.Join(t.dir, clonesDir)
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return fmt.Errorf("%w: %w", errNoCopy, err)
	}
	defer p.removeClones(t.dir)
	clones, err := p.planCopies(t, copies, method)
	if err != nil {
		return err
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	watched, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() { cancel(awaitLowRoom(watched, dir, method)) })
	for range 2 { // the first round may take long, and the second leaves little for the pause
		if err := settleVolumes(t, clones); err != nil {
			return err
		}
		if err := updateClones(watched, clones); err != nil {
			return err
		}
	}
	var at time.Time
	err = p.whilePaused(watched, t, func(ctx context.Context) error {
		at = t.now()
		return updateClones(ctx, clones)
	})
	if err != nil {
		return err
	}
	t.released = true
	_ = t.after() // it may unlock tables, and so must not wait for the upload; backUp reports its failure
	for _, clone := range clones {
		from := t.sourceOf(clone.of, at)
		from.Dir = dir
		if err := p.snapshotClone(watched, t, clone, from); err != nil {
			return err
		}
	}
	for _, clone := range clones {
		if clone.isHeld {
			p.holdCopy(t, clone.of)
		}
	}
	return nil
}

// localCopy is the copy of a volume in clonesDir.
type localCopy struct {
	*reflink.Copy
	of      *volumeCopy
	earlier reflink.Index // of the parent of its snapshot; nil: unknown
	isHeld  bool          // it has all files, and stays for a restore
}

// planCopies returns copies that do not exist yet. It returns errNoCopy if they would not fit.
func (p *Part) planCopies(t *volumeTask, copies []*volumeCopy, method copyMethod) (all []localCopy, err error) {
	var needed reflink.Size
	mayHold := hasRoomToHold(t, copies)
	for _, c := range copies {
		clone := localCopy{of: c, isHeld: mayHold && t.expectsRestore(c.name)}
		if last := readCloneIndex(p.indexPath(c)); method != allFiles && last.Backup != "" && last.Backup == c.parent {
			clone.earlier = last.Files
		}
		from, to := filepath.Join(t.dir, c.name), filepath.Join(t.dir, clonesDir, c.name)
		present, size := reflink.Scan(from, clone.earlier, time.Now())
		if !clone.earlier.SharesAFile(present) { // as after an import: a draft would read every file a second time
			clone.earlier = nil
		}
		switch {
		case method == clonedFiles:
			clone.Copy = reflink.New(from, to)
			needed.Inodes += size.Inodes
		case clone.isHeld:
			clone.Copy = reflink.NewPlain(from, to, nil)
		default:
			clone.Copy = reflink.NewPlain(from, to, clone.earlier)
			needed = needed.Plus(size)
		}
		all = append(all, clone)
	}
	return all, checkCopyRoom(t.dir, needed, method)
}

// settleVolumes has the dirty pages of the volumes written. A clone would block writers while it writes them, and a
// plain copy could not tell whether a mapped file changes.
func settleVolumes(t *volumeTask, clones []localCopy) error {
	for _, clone := range clones {
		since, err := restic.Settle(filepath.Join(t.dir, clone.of.name))
		if err != nil {
			return err
		}
		clone.NoteSettled(since)
	}
	return nil
}

func updateClones(ctx context.Context, clones []localCopy) error {
	for _, clone := range clones {
		if _, err := clone.Update(ctx); ctx.Err() != nil {
			return context.Cause(ctx)
		} else if err != nil {
			return fmt.Errorf("%w: %w", errNoCopy, err)
		}
	}
	return nil
}

// checkCopyRoom returns errNoCopy if a disk would be too full with a further copy. Plain copies leave a tenth of its
// bytes and of its inodes free.
func checkCopyRoom(dir string, needed reflink.Size, method copyMethod) error {
	disk, err := diskreserve.Measure(dir)
	if err != nil {
		return nil // the copy reports that
	}
	spare, spareInodes := int64(diskreserve.CloneMargin), diskreserve.InodeMargin(disk.Inodes)
	if method != clonedFiles {
		spare = disk.Size / 10
		spareInodes = disk.Inodes / 10
	}
	if disk.Free-needed.Bytes < spare {
		return fmt.Errorf("%w: their disk would have less than %d MiB free", errNoCopy, spare>>20)
	}
	countsInodes := disk.Inodes > 0 // Btrfs does not
	if countsInodes && disk.FreeInodes < uint64(needed.Inodes)+spareInodes {
		return fmt.Errorf("%w: their disk would have less than %d inodes free", errNoCopy, spareInodes)
	}
	return nil
}

// awaitLowRoom returns errNoCopy as soon as a disk is too full for copies, or nil when ctx ends.
func awaitLowRoom(ctx context.Context, dir string, method copyMethod) error {
	for delay.Sleep(ctx, roomInterval) {
		if err := checkCopyRoom(dir, reflink.Size{}, method); err != nil {
			return err
		}
	}
	return nil
}

// cloneIndex describes the clone from which a backup was made. Without it, the next backup reads all files.
type cloneIndex struct {
	Backup string // id
	Files  reflink.Index
}

// snapshotClone makes the backup of a copy. It reads only the files that have changed since the last backup.
func (p *Part) snapshotClone(ctx context.Context, t *volumeTask, clone localCopy, from restic.Source) error {
	if clone.earlier != nil {
		from.IgnoreInodes, from.Unchanged = true, clone.CountUnchanged()
		err := clone.ExposeChanges(clone.earlier, func() error {
			draft := from
			draft.Draft = true
			b, err := p.snapshotWithOriginals(ctx, t, clone, draft)
			from.Parent = b.ID
			return err
		})
		if err != nil {
			return err
		}
	}
	b, err := p.snapshotWithOriginals(ctx, t, clone, from)
	if err != nil {
		return err
	}
	clone.of.backup = &b
	p.keepIndex(clone.of, clone.Index())
	return nil
}

func (p *Part) indexPath(c *volumeCopy) string {
	return filepath.Join(p.o.StateDir, indexesDir, c.name)
}

// keepIndex stores the index of the files from which a backup was made.
func (p *Part) keepIndex(c *volumeCopy, files reflink.Index) {
	if err := writeCloneIndex(p.indexPath(c), cloneIndex{c.backup.ID, files}); err != nil {
		p.o.Logger.Warn("the next backup of a volume will read all files", "volume", c.name, "err", err)
	}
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
		p.removeHeld(filepath.Join(dir, heldDir))
	}
}

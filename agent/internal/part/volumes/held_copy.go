package volumes

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/sys/fscall"
	"github.com/muster-cloud/muster/internal/volume/reflink"
	"github.com/muster-cloud/muster/model"
)

// A rehearsal restores its backup at once. If that happens on the same node, the local copy from which the backup was
// made becomes the restored volume, and nothing is downloaded.

const (
	// heldDir, in the directory of the volumes, has the local copies that wait for their restore.
	heldDir = ".backup-held"
	// holdTime is how long they wait.
	holdTime = 2 * time.Minute
)

// heldCopy identifies a local copy by its volume and backup. Only one that Part.held lists is complete, because
// nothing has synced it.
type heldCopy struct{ volume, backup string }

func (h heldCopy) path(volumes string) string {
	return filepath.Join(volumes, heldDir, h.backup+"-"+h.volume)
}

// expectsRestore reports whether the server will have the backup of a volume restored on this node.
func (t *volumeTask) expectsRestore(volume string) bool {
	return slices.ContainsFunc(t.Volumes, func(o model.JobVolume) bool { return o.Name == volume && o.As != "" })
}

// hasRoomToHold reports whether a restore is expected, and the disk has room for the volumes twice. The server does not
// know of held copies, and looks for room for the restore beside them.
func hasRoomToHold(t *volumeTask, copies []*volumeCopy) bool {
	if !slices.ContainsFunc(copies, func(c *volumeCopy) bool { return t.expectsRestore(c.name) }) {
		return false
	}
	var total reflink.Size
	for _, c := range copies {
		_, size := reflink.Scan(filepath.Join(t.dir, c.name), nil, time.Now())
		total = total.Plus(size)
	}
	return checkCopyRoom(t.dir, total.Plus(total), allFiles) == nil
}

// holdCopy takes the local copy of a finished backup out of clonesDir. It must have no stand-ins.
func (p *Part) holdCopy(t *volumeTask, c *volumeCopy) {
	h := heldCopy{c.name, c.backup.ID}
	err := os.MkdirAll(filepath.Join(t.dir, heldDir), 0o700)
	if err == nil {
		err = os.Rename(filepath.Join(t.dir, clonesDir, c.name), h.path(t.dir))
	}
	if err != nil {
		p.o.Logger.Warn("a restore will download the backup that was just made", "volume", c.name, "err", err)
		return
	}
	p.held.Store(h, true)
	t.held = append(t.held, h)
}

// expireHeldCopies deletes the copies of a task that no restore takes in time, or sooner if the disk fills.
func (p *Part) expireHeldCopies(ctx context.Context, t *volumeTask) {
	isHeld := func(h heldCopy) bool {
		_, found := p.held.Load(h)
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	for slices.ContainsFunc(t.held, isHeld) && checkCopyRoom(t.dir, reflink.Size{}, allFiles) == nil {
		if !delay.Sleep(ctx, roomInterval) {
			break
		}
	}
	for _, h := range t.held {
		if _, isOurs := p.held.LoadAndDelete(h); isOurs {
			p.removeHeld(h.path(t.dir))
		}
	}
}

func (p *Part) removeHeld(path string) {
	if err := os.RemoveAll(path); err != nil {
		p.o.Logger.Warn("the local copy of a backup was not deleted; the next start of the agent retries", "err", err)
	}
}

// takeHeldCopy moves the held copy of a backup into a new directory parent, durably. It reports false, and leaves no
// parent, if there is none or it cannot be used.
func (p *Part) takeHeldCopy(t *volumeTask, h heldCopy, parent string) bool {
	if _, isOurs := p.held.LoadAndDelete(h); !isOurs {
		return false
	}
	err := os.Mkdir(parent, 0o700)
	if err == nil {
		err = os.Rename(h.path(t.dir), filepath.Join(parent, h.volume))
	}
	if err == nil {
		err = fscall.SyncfsAt(parent)
	}
	if err != nil {
		p.o.Logger.Warn("a restore downloads a backup whose local copy it cannot use", "volume", h.volume, "err", err)
		p.removeHeld(h.path(t.dir))
		p.removeHeld(parent)
		return false
	}
	p.o.Logger.Info("a restore has taken the local copy of its backup", "job", t.Job, "volume", h.volume)
	return true
}

package volumes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/volumecopy"
	"github.com/muster-cloud/muster/internal/protocol/mailbox"
	"github.com/muster-cloud/muster/internal/volume/volumedir"
	"github.com/muster-cloud/muster/model"
)

// While the apps run, a copy is repeated until a pass is short, because little can change during a short pass.
const (
	mostPasses = 3
	shortPass  = 2 * time.Second
)

// copyRelay is an optional ability of a Registry: it passes messages between the jobs of a move.
type copyRelay interface {
	RelayVolumeCopy(ctx context.Context, job string, message []byte) ([]byte, error)
}

// volumeCopies keeps each *volumecopy.Copy by its directory for the next task, which then skips unchanged files.
type volumeCopies struct{ byDir sync.Map }

// take returns the copy in a directory, for the caller alone.
func (c *volumeCopies) take(volume, dir string) *volumecopy.Copy {
	if kept, ok := c.byDir.LoadAndDelete(dir); ok && kept.(*volumecopy.Copy).Volume == volume {
		return kept.(*volumecopy.Copy)
	}
	return &volumecopy.Copy{Volume: volume, Dir: dir}
}

func (c *volumeCopies) forgetRemoved() {
	for dir := range c.byDir.Range {
		if _, err := os.Lstat(dir.(string)); err != nil {
			c.byDir.Delete(dir)
		}
	}
}

func (p *Part) doMoveTask(ctx context.Context, t *volumeTask) error {
	relay, ok := p.o.Registry.(copyRelay)
	if !ok {
		return errors.New("this node cannot copy volumes")
	}
	post := func(ctx context.Context, message []byte) ([]byte, error) {
		return relay.RelayVolumeCopy(ctx, t.Job, message)
	}
	if t.Kind == model.SendTask {
		locate := func(ctx context.Context, name string, unused bool) (string, error) {
			return p.locateOriginal(ctx, t, name, unused)
		}
		source := &volumecopy.Source{Locate: locate, Now: time.Now}
		if err := mailbox.Serve(ctx, post, source.Answer); ctx.Err() == nil {
			return err
		}
		return nil // the server ends this task by withdrawing it
	}
	if err := p.pullAhead(ctx, t.Images); err != nil {
		return err
	}
	caller := mailbox.NewCaller(post)
	for range mostPasses {
		began := time.Now()
		for _, o := range t.Volumes {
			if err := p.receiveVolume(ctx, t, o, caller); err != nil {
				return fmt.Errorf("the volume %s: %w", o.Name, err)
			}
		}
		if t.Kind == model.ReceiveRestTask || time.Since(began) < shortPass {
			break
		}
	}
	return nil
}

// locateOriginal returns the directory of a volume that a task sends. With unused, no machine may run with it.
func (p *Part) locateOriginal(ctx context.Context, t *volumeTask, name string, unused bool) (string, error) {
	k := slices.IndexFunc(t.Volumes, func(o model.JobVolume) bool { return o.Name == name })
	if k < 0 {
		return "", fmt.Errorf("%s does not send a volume %.80q", t.Job, name)
	}
	if unused {
		writers, err := p.writers(ctx, t)
		if err != nil {
			return "", err
		}
		if len(writers) > 0 {
			return "", fmt.Errorf("%w: %s", driver.ErrInUse, writers[0])
		}
	}
	path := filepath.Join(t.dir, name)
	return path, p.checkVolume(path, t.Volumes[k].VolumeID)
}

// pullAhead downloads images, given as NAME@DIGEST, so that this takes no time while their apps are stopped.
func (p *Part) pullAhead(ctx context.Context, images []string) error {
	for _, image := range images {
		name, digest, hasDigest := strings.CutLast(image, "@")
		if !hasDigest || p.o.Images == nil || p.o.Images.Has(digest) {
			continue
		}
		if err := p.o.Images.Pull(ctx, name, digest); err != nil {
			return fmt.Errorf("download the image %s: %w", name, err)
		}
	}
	return nil
}

// receiveVolume makes one pass over a volume. Only the complete copy gets an id.
func (p *Part) receiveVolume(ctx context.Context, t *volumeTask, o model.JobVolume, caller *mailbox.Caller) error {
	dir, err := volumePath(t.host, o.Temporary)
	if err != nil {
		return err
	}
	if err := volumedir.Create(dir); err != nil {
		return err
	}
	c, final := t.copies.take(o.Name, dir), t.Kind == model.ReceiveRestTask
	c.Call = caller.Call
	stats, err := c.Update(ctx, final)
	if err != nil {
		return err
	}
	p.o.Logger.Info("a volume was copied", "job", t.Job, "volume", o.Name, "final", final,
		"compared", stats.Compared, "received", stats.Received)
	if !final {
		t.copies.byDir.Store(dir, c)
		return nil
	}
	_, err = volumedir.Mark(dir, true)
	return err
}

package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/restic"
)

// pauseMargin lets the agent end a pause before the supervisor does.
const pauseMargin = 2 * time.Second

// volumeCopy is the backup of one volume in progress.
type volumeCopy struct {
	name   string
	parent string    // id of the draft, or else of the last backup; empty: none
	since  time.Time // when the draft began
	backup *muster.VolumeBackup
}

// backUp carries out a BackupTask.
func (a *Agent) backUp(ctx context.Context, t *volumeTask) error {
	var copies []*volumeCopy
	var damage error // fails the job after the backup, so that an operator sees it
	for _, o := range t.Volumes {
		if err := t.session.Prepare(ctx, o.Name); err != nil {
			return err
		}
		list, err := t.session.Snapshots(ctx, o.Name, t.now())
		if err != nil {
			return err
		}
		if ids, err := t.session.DeleteDamaged(ctx, o.Name, list); err != nil {
			return err
		} else if len(ids) > 0 {
			damage = fmt.Errorf("the backups %v of %s were damaged, and have been deleted: check the disk of the "+
				"target, and run muster volume verify %[2]s", ids, o.Name)
		}
		c := &volumeCopy{name: o.Name}
		if copies = append(copies, c); len(list.Backups) > 0 {
			c.parent = list.Backups[0].ID // restic's own choice depends on the path, and on the clock
		}
	}
	after, err := a.beforeBackup(ctx, t)
	if err == nil {
		err = a.copyVolumes(ctx, t, copies)
	}
	failures := []error{err, after(), damage}
	for _, c := range copies {
		if err != nil && c.backup != nil { // it may not be from one moment with the others, or with itself
			failures, c.backup = append(failures, t.session.Forget(ctx, c.name, []string{c.backup.ID})), nil
		}
	}
	for _, c := range copies {
		failures = append(failures, t.retain(ctx, c))
	}
	if k := slices.IndexFunc(failures, func(err error) bool { return err != nil }); k >= 0 {
		return failures[k]
	}
	return nil
}

// copyVolumes makes the snapshots. It first makes drafts while the instances run. Then it pauses these, and reads only
// the files that have changed since.
func (a *Agent) copyVolumes(ctx context.Context, t *volumeTask, copies []*volumeCopy) (err error) {
	for _, c := range copies {
		if c.since, err = restic.Settle(filepath.Join(t.dir, c.name)); err != nil {
			return err
		}
		defer func() { _ = restic.MarkChanged(filepath.Join(t.dir, c.name), c.since) }() // for the next backup
	}
	if t.Policy.Pause == 0 {
		return t.snapshot(ctx, copies)
	}
	for _, c := range copies {
		from := restic.Source{Dir: t.dir, Volume: c.name, At: t.now(), Parent: c.parent, Draft: true}
		draft, err := t.session.Backup(ctx, from)
		if err != nil {
			return err
		}
		c.parent = draft.ID
	}
	return a.whilePaused(ctx, t, copies)
}

// writers returns the running machines that can write to a volume of a task.
func (a *Agent) writers(ctx context.Context, t *volumeTask) (names []string, err error) {
	machines, err := a.o.Driver.List(ctx)
	writes := func(m muster.VolumeMount) bool {
		return !m.ReadOnly && slices.ContainsFunc(t.Volumes, func(o muster.JobVolume) bool { return o.Name == m.Name })
	}
	for _, m := range machines {
		if m.State == driver.Running && slices.ContainsFunc(m.Spec.Volumes, writes) {
			names = append(names, m.Spec.Machine)
		}
	}
	return names, err
}

// whilePaused makes the snapshots while no instance can write to the volumes.
func (a *Agent) whilePaused(ctx context.Context, t *volumeTask, copies []*volumeCopy) (err error) {
	writers, err := a.writers(ctx, t)
	if err != nil {
		return err
	}
	limited, began := ctx, time.Now()
	if len(writers) > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeoutCause(ctx, t.Policy.Pause, fmt.Errorf("the files that changed during the "+
			"backup could not be copied within a pause of %s: allow a longer one with --backup-pause", t.Policy.Pause))
		defer cancel()
		defer func() { t.result.PausedMs = int(time.Since(began).Milliseconds()) }()
	}
	for _, machine := range writers {
		resume, failed := t.host.Pause(limited, machine, t.Policy.Pause+pauseMargin)
		if failed != nil {
			return fmt.Errorf("%s cannot be paused: %w; --backup-pause 0s backs up without a pause", machine, failed)
		}
		defer func() { err = cmp.Or(err, resume()) }()
	}
	for _, c := range copies {
		if err := restic.MarkChanged(filepath.Join(t.dir, c.name), c.since); err != nil {
			return err
		}
	}
	if err := t.snapshot(limited, copies); err != nil {
		return err
	}
	now, err := a.writers(ctx, t)
	if slices.ContainsFunc(now, func(machine string) bool { return !slices.Contains(writers, machine) }) {
		return errors.New("an instance with the volume has started during the backup")
	}
	return err
}

// snapshot makes the final snapshots.
func (t *volumeTask) snapshot(ctx context.Context, copies []*volumeCopy) error {
	at := t.now()
	for _, c := range copies {
		from := restic.Source{Dir: t.dir, Volume: c.name, At: at, Parent: c.parent, Live: t.Policy.Pause == 0}
		for _, other := range copies {
			if other != c {
				from.With = append(from.With, other.name)
			}
		}
		b, err := t.session.Backup(ctx, from)
		if err != nil {
			return err
		}
		c.backup = &b
	}
	return nil
}

// now returns the time by the server's clock, so that backups from nodes with different clocks are in order.
func (t *volumeTask) now() time.Time { return t.Now.Add(time.Since(t.fetched)) }

// retain deletes the snapshots of a volume that are no longer needed, and adds the others to the result. After a
// failure, it keeps the new draft, whose data shortens the next attempt.
func (t *volumeTask) retain(ctx context.Context, c *volumeCopy) error {
	list, err := t.session.Snapshots(ctx, c.name, t.now())
	if err != nil {
		return err
	}
	made, always := "", t.Retain
	if c.backup != nil {
		made, always = c.backup.ID, append(slices.Clone(always), c.backup.ID)
	}
	kept, expired := restic.Retain(list.Backups, t.Policy.Keep, t.Policy.KeepDays, always)
	if k := slices.IndexFunc(kept, func(b muster.VolumeBackup) bool { return b.ID == made }); k >= 0 {
		kept[k].Size = c.backup.Size
	}
	t.note(c.name, made, kept)
	for _, id := range list.Drafts {
		if made != "" || id != c.parent {
			expired = append(expired, id)
		}
	}
	if len(expired) == 0 {
		return nil
	}
	if err := t.session.Forget(ctx, c.name, expired); err != nil {
		return fmt.Errorf("old backups could not be deleted: %w", err)
	}
	return nil
}

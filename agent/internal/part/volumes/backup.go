package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/reflink"
	"github.com/muster-cloud/muster/model"
)

// pauseMargin lets the agent end a pause before the supervisor does.
const pauseMargin = 2 * time.Second

var errPauseOver = errors.New("the files that changed during the backup could not be copied within a pause")

// volumeCopy is the backup of one volume in progress.
type volumeCopy struct {
	name   string
	parent string    // id of the draft, or else of the last backup; empty: none
	since  time.Time // when the draft began
	backup *model.VolumeBackup

	discarded []string // ids of snapshots that must not count as backups
	keptDraft string   // id of the draft to keep; empty: none
}

// backUp carries out a BackupTask.
func (p *Part) backUp(ctx context.Context, t *volumeTask) error {
	p.runOwedCommands(ctx, p.hasRunningReplica)
	after := p.oweAfterBackup(ctx, t)
	defer func() { _ = after() }() // after an earlier failure, which is the one to report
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
	err := p.runBeforeBackup(ctx, t)
	if err == nil {
		err = p.copyVolumes(ctx, t, copies)
	}
	if err == nil {
		err = p.checkBackupSources(t) // a directory may have been replaced meanwhile
	}
	failures := []error{err, after(), damage}
	for _, c := range copies {
		if err != nil {
			failures = append(failures, t.discardBackup(ctx, c, err))
		}
	}
	for _, c := range copies {
		failures = append(failures, t.retain(ctx, c))
	}
	return cmp.Or(failures...)
}

// discardBackup gives up what a failed attempt has stored. Its snapshot may not be from one moment with the others, or
// with itself. If only the pause was too short, the draft stays: each retry would send all new data again.
func (t *volumeTask) discardBackup(ctx context.Context, c *volumeCopy, cause error) error {
	if c.backup != nil {
		c.discarded = append(c.discarded, c.backup.ID)
		c.backup = nil
	}
	if errors.Is(cause, errPauseOver) {
		c.keptDraft = c.parent
		return nil
	}
	return t.session.Undo(ctx, c.name)
}

// copyVolumes makes the snapshots, from clones if the file system can make them.
func (p *Part) copyVolumes(ctx context.Context, t *volumeTask, copies []*volumeCopy) error {
	if t.Policy.Pause == 0 || !reflink.Supported(t.dir) {
		return p.backUpInPlace(ctx, t, copies)
	}
	err := p.backUpClones(ctx, t, copies)
	if !errors.Is(err, errNoClones) {
		return err
	}
	p.o.Logger.Warn("a backup continues without reflinks, so its pause is longer", "job", t.Job, "err", err)
	for _, c := range copies {
		if err := t.discardBackup(ctx, c, err); err != nil {
			return err
		}
	}
	return p.backUpInPlace(ctx, t, copies)
}

// backUpInPlace first makes drafts while the instances run. Then it pauses these, and reads only the files that have
// changed since.
func (p *Part) backUpInPlace(ctx context.Context, t *volumeTask, copies []*volumeCopy) (err error) {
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
	return p.whilePaused(ctx, t, func(ctx context.Context) error {
		for _, c := range copies {
			if err := restic.MarkChanged(filepath.Join(t.dir, c.name), c.since); err != nil {
				return err
			}
		}
		return t.snapshot(ctx, copies)
	})
}

// writers returns the running machines that can write to a volume of a task.
func (p *Part) writers(ctx context.Context, t *volumeTask) (names []string, err error) {
	machines, err := p.o.Driver.List(ctx)
	writes := func(m model.VolumeMount) bool {
		return !m.ReadOnly && slices.ContainsFunc(t.Volumes, func(o model.JobVolume) bool { return o.Name == m.Name })
	}
	for _, m := range machines {
		if m.State == driver.Running && slices.ContainsFunc(m.Spec.Volumes, writes) {
			names = append(names, m.Spec.Machine)
		}
	}
	return names, err
}

// whilePaused calls capture while no instance can write to the volumes. Starts and stops of writers wait.
func (p *Part) whilePaused(ctx context.Context, t *volumeTask, capture func(context.Context) error) (err error) {
	pause := &gateHolder{pauses: true}
	for _, o := range t.Volumes {
		pause.volumes = append(pause.volumes, o.Name)
	}
	leave, err := p.pauses.enter(ctx, pause)
	if err != nil {
		return err
	}
	defer leave()
	writers, err := p.writers(ctx, t)
	if err != nil {
		return err
	}
	limited, began := ctx, time.Now()
	if len(writers) > 0 {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeoutCause(ctx, t.Policy.Pause, fmt.Errorf(
			"%w of %s: allow a longer one with --backup-pause, or set it to 0s and let the app write a dump with "+
				"--before-backup", errPauseOver, t.Policy.Pause))
		defer cancel()
		defer func() { t.result.PausedMs = int(time.Since(began).Milliseconds()) }()
	}
	for _, machine := range writers {
		resume, failed := t.host.Pause(limited, machine, t.Policy.Pause+pauseMargin)
		if failed != nil {
			if left, err := p.writers(ctx, t); err == nil && !slices.Contains(left, machine) {
				continue // it has ended by itself
			}
			return fmt.Errorf("%s cannot be paused: %w; --backup-pause 0s backs up without a pause", machine, failed)
		}
		defer func() { err = cmp.Or(err, resume()) }()
	}
	if err := capture(limited); err != nil {
		return err
	}
	now, err := p.writers(ctx, t)
	if slices.ContainsFunc(now, func(machine string) bool { return !slices.Contains(writers, machine) }) {
		return errors.New("an instance with the volume has started during the backup")
	}
	return err
}

// snapshot makes the final snapshots.
func (t *volumeTask) snapshot(ctx context.Context, copies []*volumeCopy) error {
	at := t.now()
	for _, c := range copies {
		b, err := t.session.Backup(ctx, t.sourceOf(c, at))
		if err != nil {
			return err
		}
		c.backup = &b
	}
	return nil
}

// sourceOf describes the final snapshot of a volume.
func (t *volumeTask) sourceOf(c *volumeCopy, at time.Time) restic.Source {
	from := restic.Source{Dir: t.dir, Volume: c.name, At: at, Parent: c.parent, Live: t.Policy.Pause == 0}
	for _, other := range t.Volumes {
		if other.Name == c.name {
			from.VolumeID = other.VolumeID
		} else {
			from.With = append(from.With, other.Name)
		}
	}
	return from
}

// now returns the time by the server's clock, so that backups from nodes with different clocks are in order.
func (t *volumeTask) now() time.Time { return t.Now.Add(time.Since(t.fetched)) }

// retain deletes the snapshots of a volume that are no longer needed, and adds the others to the result.
func (t *volumeTask) retain(ctx context.Context, c *volumeCopy) error {
	list, err := t.session.Snapshots(ctx, c.name, t.now())
	if err != nil {
		return err
	}
	made, always := "", t.Retain
	if c.backup != nil {
		made, always = c.backup.ID, append(slices.Clone(always), c.backup.ID)
	}
	var valid []model.VolumeBackup
	unwanted := slices.DeleteFunc(list.Drafts, func(id string) bool { return id == c.keptDraft })
	for _, b := range list.Backups {
		if slices.Contains(c.discarded, b.ID) {
			unwanted = append(unwanted, b.ID)
		} else {
			valid = append(valid, b)
		}
	}
	for _, b := range valid[min(len(valid), model.MaxListedBackups):] { // the server does not know these
		if b.VolumeID != valid[0].VolumeID {
			always = append(slices.Clip(always), b.ID)
		}
	}
	kept, expired := restic.Retain(valid, t.Policy.Keep, t.Policy.KeepDays, always)
	if k := slices.IndexFunc(kept, func(b model.VolumeBackup) bool { return b.ID == made }); k >= 0 {
		kept[k].Size = c.backup.Size
	}
	t.note(c.name, made, kept)
	if err := t.session.Forget(ctx, c.name, append(unwanted, expired...)); err != nil {
		return fmt.Errorf("old backups could not be deleted: %w", err)
	}
	return nil
}

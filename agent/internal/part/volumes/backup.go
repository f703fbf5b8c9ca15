package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/backup/snapshot"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/volume/reflink"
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

	lacksData bool   // its repository may lack data of earlier snapshots
	fill      string // as in model.VolumeBackup
	unpaused  bool
	inPause   bool // the writers have waited for the upload
}

// backUp carries out a BackupTask.
func (p *Part) backUp(ctx context.Context, t *volumeTask) error {
	p.runOwedCommands(ctx, p.hasRunningReplica)
	t.after = p.oweAfterBackup(ctx, t)
	defer func() { _ = t.after() }() // after an earlier failure, which is the one to report
	var copies []*volumeCopy
	var damage error // fails the job after the backup, so that an operator sees it
	for _, o := range t.Volumes {
		c, deleted, err := p.prepareRepository(ctx, t, o)
		if err != nil {
			return err
		}
		if len(deleted) > 0 {
			damage = fmt.Errorf("the backups %v of %s were damaged, and have been deleted: check the disk of the "+
				"destination, and run muster volume verify %[2]s", deleted, o.Name)
		}
		copies = append(copies, c)
	}
	err := p.runBeforeBackup(ctx, t)
	if err == nil {
		err = p.noteUse(ctx, t, copies)
	}
	if err == nil {
		err = p.copyVolumes(ctx, t, copies)
	}
	if err == nil {
		err = p.checkBackupSources(t) // a directory may have been replaced meanwhile
	}
	failures := []error{err, t.after(), damage}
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

// prepareRepository creates or repairs the repository of a volume. It returns the unreadable snapshots that it has
// deleted.
func (p *Part) prepareRepository(
	ctx context.Context, t *volumeTask, o model.JobVolume,
) (c *volumeCopy, deleted []string, err error) {
	c = &volumeCopy{name: o.Name}
	if err := t.session.Prepare(ctx, o.Name); err != nil {
		return nil, nil, err
	}
	if repairer, able := t.session.(snapshot.Repairer); able && o.Examine != "" {
		if c.lacksData, err = repairer.Repair(ctx, o.Name, o.Examine); err != nil {
			return nil, nil, err
		}
	}
	list, err := t.session.Snapshots(ctx, o.Name, t.now())
	if err != nil {
		return nil, nil, err
	}
	if c.lacksData {
		p.o.Logger.Warn("a repository was damaged, so its backup reads all files", "job", t.Job, "volume", o.Name)
	} else if len(list.Backups) > 0 {
		c.parent = p.chooseParent(t, c, list.Backups)
	}
	deleted, err = t.session.DeleteDamaged(ctx, o.Name, list)
	return c, deleted, err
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

// copyVolumes makes the snapshots, from local copies if it can.
func (p *Part) copyVolumes(ctx context.Context, t *volumeTask, copies []*volumeCopy) error {
	if t.Policy.Pause == 0 {
		return p.backUpInPlace(ctx, t, copies)
	}
	methods := []copyMethod{changedFiles, allFiles}
	if reflink.Supported(t.dir) {
		methods = slices.Insert(methods, 0, clonedFiles)
	}
	for _, method := range methods {
		err := p.backUpCopies(ctx, t, copies, method)
		isParentWrong := errors.Is(err, snapshot.ErrParentDiffers)
		if !isParentWrong && !errors.Is(err, errNoCopy) {
			return err
		}
		p.o.Logger.Warn("a backup gives up its local copy, and begins again", "job", t.Job, "err", err)
		if err := p.beginAgain(ctx, t, copies, err); err != nil {
			return err
		}
		if method != clonedFiles && !isParentWrong {
			break
		}
	}
	return p.backUpInPlace(ctx, t, copies)
}

// beginAgain undoes an attempt. If the commands after the backup have run, it repeats those before it.
func (p *Part) beginAgain(ctx context.Context, t *volumeTask, copies []*volumeCopy, cause error) error {
	for _, c := range copies {
		c.lacksData = c.lacksData || errors.Is(cause, snapshot.ErrParentDiffers)
		if err := t.discardBackup(ctx, c, cause); err != nil {
			return err
		}
	}
	if !t.released {
		return nil
	}
	if err := t.after(); err != nil {
		return err
	}
	t.after, t.released = p.oweAfterBackup(ctx, t), false
	return p.runBeforeBackup(ctx, t)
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
		if err := t.snapshot(ctx, copies); err != nil {
			return err
		}
		return p.noteUse(ctx, t, copies) // a writer may have started meanwhile
	}
	for _, c := range copies {
		from := t.sourceOf(c, t.now())
		from.Draft = true
		draft, err := t.session.Backup(ctx, from)
		if err != nil {
			return err
		}
		c.parent = draft.ID
	}
	err = p.whilePaused(ctx, t, func(ctx context.Context) error {
		for _, c := range copies {
			if err := restic.MarkChanged(filepath.Join(t.dir, c.name), c.since); err != nil {
				return err
			}
		}
		return t.snapshot(ctx, copies)
	})
	if err != nil {
		return err
	}
	for _, c := range copies { // so that the next backup needs room only for the changed files
		c.inPause = t.result.PausedMs > 0
		files, _ := reflink.Scan(filepath.Join(t.dir, c.name), nil, c.since)
		p.keepIndex(c, files)
	}
	return nil
}

// writers returns the running machines that can write to a volume of a task.
func (p *Part) writers(ctx context.Context, t *volumeTask) (names []string, err error) {
	machines, err := p.o.Driver.List(ctx)
	writes := func(m model.VolumeMount) bool {
		return !m.ReadOnly && slices.ContainsFunc(t.Volumes, func(o model.JobVolume) bool { return o.Name == m.Name })
	}
	for _, m := range machines {
		if m.State == driver.Running && slices.ContainsFunc(m.Spec.Mounts(), writes) {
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
			"%w of %s: allow a longer pause with --backup-pause, "+
				"or set it to 0s and let the app write a dump with --before-backup", errPauseOver, t.Policy.Pause))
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
	from.ReadsAll = c.lacksData && c.parent == ""
	from.Fill, from.Unpaused = c.fill, c.unpaused
	for _, other := range t.Volumes {
		if other.Name == c.name {
			from.VolumeID, from.ProjectVersion = other.VolumeID, other.ProjectVersion
			from.Provenance = other.Provenance
		} else {
			from.With = append(from.With, other.Name)
		}
	}
	return from
}

// now returns the time by the server's clock, so that backups from nodes with different clocks are in order.
func (t *volumeTask) now() time.Time { return t.Now.Add(time.Since(t.fetched)) }

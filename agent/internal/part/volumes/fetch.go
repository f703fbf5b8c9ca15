package volumes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/internal/volume/volumedir"
	"github.com/muster-cloud/muster/model"
)

// fetch lists the backups of the volumes, and for a FetchTask restores one of each as its temporary volume.
func (p *Part) fetch(ctx context.Context, t *volumeTask) error {
	lists := map[string]restic.List{}
	for _, o := range t.Volumes {
		list, err := t.session.Snapshots(ctx, o.Name, t.now())
		if missing := errors.Is(err, restic.ErrNoRepository); missing && t.Kind == model.FetchTask {
			return fmt.Errorf("%w %s: check the name, and that the destination is mounted", err, o.Name)
		} else if err != nil && !missing {
			return err
		}
		lists[o.Name] = list
	}
	for _, o := range t.Volumes {
		backups, k := lists[o.Name].Backups, restic.Newest(lists, o.Name)
		if o.Backup != "" {
			k = slices.IndexFunc(backups, func(b model.VolumeBackup) bool { return b.ID == o.Backup })
		}
		var err error
		switch {
		case t.Kind == model.ListTask:
			t.note(o.Name, "", backups)
		case k < 0:
			t.note(o.Name, "", backups)
			err = fmt.Errorf("the volume %s has no such backup: see muster volume list-backups %[1]s", o.Name)
		default:
			err = p.download(ctx, t, o, &backups[k])
			t.note(o.Name, backups[k].ID, backups)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// download restores a backup as the temporary volume, and sets its size. A test restore without room only reads the
// backup; the server sees that the temporary volume is missing.
func (p *Part) download(ctx context.Context, t *volumeTask, o model.JobVolume, b *model.VolumeBackup) error {
	err := t.createTemporary(ctx, o, func(parent string) (err error) {
		isTest := o.As == "" // it has to read the place
		if !isTest && p.takeHeldCopy(t, heldCopy{o.Name, b.ID}, parent) {
			return nil
		}
		b.Size, err = t.session.Restore(ctx, o.Name, b.ID, parent)
		if err == nil && o.As == o.Name {
			p.indexRestored(parent, o.Name, b)
		}
		return err
	})
	if err != nil && o.As == "" && restic.LacksRoom(t.dir, b.Size) {
		return t.session.Read(ctx, o.Name, b.ID)
	}
	return err
}

// createTemporary has write create a directory o.Name in parent, and makes that the temporary volume.
func (t *volumeTask) createTemporary(ctx context.Context, o model.JobVolume, write func(parent string) error) error {
	// The parent is a temporary volume too, so the server has it deleted if this is interrupted.
	stage := o.Temporary + "-part"
	if err := errors.Join(t.host.RemoveVolume(ctx, stage), t.host.RemoveVolume(ctx, o.Temporary)); err != nil {
		return err
	}
	if o.As != "" && volumedir.IsMountPoint(filepath.Join(t.dir, o.As)) {
		return t.downloadToMountPoint(o, write)
	}
	target := filepath.Join(t.dir, stage)
	if err := write(target); err != nil {
		return errors.Join(err, t.host.RemoveVolume(ctx, stage))
	}
	if err := os.Rename(filepath.Join(target, o.Name), filepath.Join(t.dir, o.Temporary)); err != nil {
		return err
	}
	if err := volumedir.Renew(filepath.Join(t.dir, o.Temporary)); err != nil { // the original may still exist
		return err
	}
	// If a power failure undid the rename, the next task would take the volume for installed.
	return errors.Join(os.Remove(target), replace.SyncDir(t.dir))
}

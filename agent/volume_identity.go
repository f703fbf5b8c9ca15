package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/internal/volumedir"
	"github.com/muster-cloud/muster/model"
)

// volumeAssignment returns what the server has said about a volume, or nil. An older server says nothing.
func (a *Agent) volumeAssignment(name string) *model.VolumeAssignment {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state.desired == nil {
		return nil
	}
	all := a.state.desired.Volumes
	if k := slices.IndexFunc(all, func(w *model.VolumeAssignment) bool { return w.Name == name }); k >= 0 {
		return all[k]
	}
	return nil
}

func volumePath(host volumeHost, name string) (string, error) {
	if err := model.CheckName("volume", name); err != nil {
		return "", err
	}
	dir, err := host.VolumesDir()
	return filepath.Join(dir, name), err
}

func missingVolume(path string) error {
	return fmt.Errorf("the volume %s is missing at %s: mount its disk", filepath.Base(path), path)
}

func replacedVolume(path string) error {
	return fmt.Errorf("the volume %s is missing at %s, and another directory is in its place: see muster why",
		filepath.Base(path), path)
}

// checkVolume returns an error unless the directory at path exists and has an id; empty: any or none.
func (a *Agent) checkVolume(path, id string) error {
	switch d, err := a.readVolume(path); {
	case errors.Is(err, fs.ErrNotExist):
		return missingVolume(path)
	case err != nil:
		return fmt.Errorf("the volume %s cannot be used: %w", filepath.Base(path), err)
	case id != "" && d.ID != id && d.Swapped:
		return fmt.Errorf("%s was replaced while an instance wrote to the former directory: see muster why", path)
	case id != "" && d.ID != id:
		return replacedVolume(path)
	}
	return nil
}

// awaitVolumes prepares the volumes of a step that starts a machine, and reports whether the step can continue. It
// waits until the server has stored their ids, so that no data is written to a volume that could be created again. If a
// volume is missing, the launch has failed.
func (a *Agent) awaitVolumes(ctx context.Context, s step) bool {
	for pause := 5 * time.Millisecond; ; pause = min(pause*3/2, time.Second) {
		confirmed, err := a.prepareVolumes(ctx, s)
		if err != nil {
			_ = a.launched(ctx, s.machine, err) // records err, and returns an error only if ctx has ended
			return false
		}
		if confirmed {
			return true
		}
		a.reportDue.Raise()
		a.mu.Lock()
		wanted := a.wantedLocked(s.machine)
		a.mu.Unlock()
		if !wanted || !delay.Sleep(ctx, pause) {
			return false
		}
	}
}

// fetchConfirmedIDs triggers a fetch if an accepted report has the id of a new volume. Launches wait for that id, and
// the server sends no nudge for it.
func (a *Agent) fetchConfirmedIDs(reported []model.VolumeDirectory) {
	for _, d := range reported {
		if w := a.volumeAssignment(d.Name); d.ID != "" && w != nil && w.ID == "" {
			a.fetchDue.Raise()
			return
		}
	}
}

// prepareVolumes checks the volumes of a step that starts a machine, and creates the new ones. It reports whether the
// server has confirmed all of their ids.
func (a *Agent) prepareVolumes(ctx context.Context, s step) (confirmed bool, err error) {
	host, ok := a.o.Driver.(volumeHost)
	if !ok || s.wanted == nil || len(s.wanted.Volumes) == 0 {
		return true, nil
	}
	var unconfirmed []*model.VolumeAssignment
	for _, m := range s.wanted.Volumes {
		if m.Name == "" {
			continue
		}
		path, err := volumePath(host, m.Name)
		switch w := a.volumeAssignment(m.Name); {
		case err != nil:
		case w == nil && s.verb == relaunch:
			err = a.checkVolume(path, "")
		case w == nil: // the driver creates it
		case w.Superseded:
			err = fmt.Errorf("a restore or recovery has replaced the volume %s: see muster volume jobs", m.Name)
		case w.ID != "":
			err = a.checkVolume(path, w.ID)
		default:
			unconfirmed = append(unconfirmed, w)
		}
		if err != nil {
			return false, err
		}
	}
	// After the assignments of the volumes were read: newer ones may lack the machine, and with it its volumes.
	a.mu.Lock()
	wanted := a.wantedLocked(s.machine)
	a.mu.Unlock()
	if !wanted {
		return false, nil
	}
	for _, w := range unconfirmed { // last, so that nothing is created while a disk is missing
		if err := a.identifyVolume(ctx, host, w); err != nil {
			return false, err
		}
	}
	return len(unconfirmed) == 0, nil
}

// identifyVolume gives a volume that is about to be used an id. It creates the directory only for a new volume.
func (a *Agent) identifyVolume(ctx context.Context, host volumeHost, w *model.VolumeAssignment) error {
	a.volumes.changes.Lock()
	defer a.volumes.changes.Unlock()
	path, err := volumePath(host, w.Name)
	if err != nil {
		return err
	}
	names, err := host.Volumes(ctx)
	if err != nil {
		return err
	}
	if len(names) >= model.MaxVolumes && !slices.Contains(names[:model.MaxVolumes], w.Name) {
		return fmt.Errorf("the node cannot have more than %d volumes: remove some", model.MaxVolumes)
	}
	if w.New {
		if err := volumedir.Create(path); err != nil {
			return fmt.Errorf("create the volume %s: %w", w.Name, err)
		}
	}
	switch d, err := volumedir.Mark(path, w.MayBeEmpty); {
	case errors.Is(err, fs.ErrNotExist):
		return missingVolume(path)
	case err != nil:
		return fmt.Errorf("the volume %s cannot be used: %w", w.Name, err)
	case d.ID == "":
		return replacedVolume(path)
	}
	return nil
}

// checkBackupSources refuses to back up anything but the volumes that a task means, because such backups would displace
// those with the data.
func (a *Agent) checkBackupSources(t *volumeTask) error {
	for _, o := range t.Volumes {
		path, id := filepath.Join(t.dir, o.Name), o.VolumeID
		if w := a.volumeAssignment(o.Name); id == "" && w != nil { // the job is older than the id
			if d, err := volumedir.Read(path); err == nil && d.Empty && !w.MayBeEmpty {
				return replacedVolume(path)
			}
			id = w.ID
		}
		if err := a.checkVolume(path, id); err != nil {
			return err
		}
	}
	return nil
}

// removeVolume deletes a volume, unless another directory is in its place.
func (a *Agent) removeVolume(ctx context.Context, volumes driver.Volumes, name string) error {
	host, ok := volumes.(volumeHost)
	if !ok {
		return volumes.RemoveVolume(ctx, name)
	}
	path, err := volumePath(host, name)
	if err != nil {
		return err
	}
	d, err := a.readVolume(path)
	switch w := a.volumeAssignment(name); {
	case errors.Is(err, fs.ErrNotExist): // its deletion may have been interrupted
	case err != nil:
		return err
	case w != nil && w.ID != d.ID:
		return errors.New("another directory is in its place, and is kept")
	}
	if err := discardRefill(filepath.Dir(path), name); err != nil {
		return err
	}
	if err := host.RemoveVolume(ctx, name); err != nil {
		return err
	}
	return volumedir.Forget(path)
}

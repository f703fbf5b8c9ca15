package agent

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/internal/volumedir"
	"github.com/muster-cloud/muster/model"
)

const (
	// volumeLook is the interval at which the directories of volumes are examined, because disks come and go.
	volumeLook = 2 * time.Second
	// volumePatience is the time after which a directory that does not answer is left out of a report.
	volumePatience = 2 * time.Second
)

// volumeState has the agent's knowledge of the directories of volumes.
type volumeState struct {
	changes sync.Mutex // held while a directory is created, marked or renamed
	stuck   sync.Map   // the paths of the directories that do not answer
	sizes   sync.Map   // the volumeSize by name
	fills   sync.Map   // by name, the semaphore that is held during a fill
	states  sync.Map   // by key, the descriptions that the server reads in pieces
	imports sync.Map   // by job, the channel of its importStream
	uses    volumeUses
	pauses  pauseGate
}

// readDirectories describes the directories of volumes. It leaves out unreadable directories.
func (a *Agent) readDirectories(names []string) (found []model.VolumeDirectory) {
	host, ok := a.o.Driver.(volumeHost)
	if !ok || len(names) == 0 {
		return nil
	}
	dir, err := host.VolumesDir()
	if err != nil {
		return nil
	}
	for _, name := range names {
		if d, ok := a.readInTime(filepath.Join(dir, name)); ok {
			found = append(found, d)
		}
	}
	return found
}

// readInTime describes a directory. A network file system can block forever, which must not keep the node from
// reporting. So the read is abandoned, and the directory is skipped until that read has ended.
func (a *Agent) readInTime(path string) (model.VolumeDirectory, bool) {
	s := &a.volumes
	if earlier, stuck := s.stuck.Load(path); stuck {
		select {
		case <-earlier.(chan model.VolumeDirectory):
			s.stuck.Delete(path)
		default:
			return model.VolumeDirectory{}, false
		}
	}
	result := make(chan model.VolumeDirectory, 1)
	go func() {
		defer close(result)
		if d, err := a.readVolume(path); err == nil {
			result <- d
		}
	}()
	select {
	case d, ok := <-result:
		return d, ok
	case <-time.After(volumePatience):
		s.stuck.Store(path, result)
		return model.VolumeDirectory{}, false
	}
}

// watchVolumes triggers a report when a directory appears, disappears or is replaced. It also gives an id to the
// volumes that have none, while their instances run.
func (a *Agent) watchVolumes(ctx context.Context) error {
	host, ok := a.o.Driver.(volumeHost)
	if !ok {
		return nil
	}
	var last []model.VolumeDirectory
	unmarked := a.newFailureLog("a volume cannot be given an id")
	for delay.Sleep(ctx, delay.Aligned(volumeLook)) {
		names, _ := host.Volumes(ctx) // a report fails with the same error
		found := a.readDirectories(names)
		for k := range found {
			if err := a.markExisting(host, &found[k]); err != nil {
				unmarked.LogFailure(ctx, err, volumeLook)
			}
		}
		if !slices.Equal(found, last) || a.isUnreported(found) {
			a.reportDue.Raise()
		}
		last = found
	}
	return nil
}

// isUnreported reports whether the last accepted report has other directories, as after a short absence of a disk.
func (a *Agent) isUnreported(found []model.VolumeDirectory) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.accepted != nil && !slices.EqualFunc(a.state.accepted.VolumeDirectories, found,
		func(reported, now model.VolumeDirectory) bool {
			reported.Size = nil
			return reported == now
		})
}

// markExisting gives an id to a directory of which the server has none either. An empty one gets it at its next use,
// because an operator may be about to mount a disk there.
func (a *Agent) markExisting(host volumeHost, d *model.VolumeDirectory) error {
	if d.ID != "" || d.Empty {
		return nil
	}
	if w := a.volumeAssignment(d.Name); w == nil || w.ID != "" || a.unwanted(d.Name) {
		return nil
	}
	a.volumes.changes.Lock()
	defer a.volumes.changes.Unlock()
	path, err := volumePath(host, d.Name)
	if err == nil {
		*d, err = volumedir.Mark(path, false)
	}
	return err
}

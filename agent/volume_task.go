package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/internal/agentport"
	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/internal/volumedir"
	"github.com/muster-cloud/muster/model"
)

var errNoVolumeTasks = errors.New("this node cannot back up or restore volumes")

// volumeHost is a driver that can run volume tasks.
type volumeHost interface {
	driver.Volumes
	driver.VolumeFiles
}

// taskID identifies a task: a job has at most one of each kind.
type taskID struct {
	job  string
	kind model.VolumeTaskKind
}

// features returns the features of this agent on its node.
func (a *Agent) features() []string {
	features := append(model.Features(), a.networkFeatures()...)
	if _, ok := a.o.Driver.(volumeHost); ok {
		features = append(features, model.FeatureVolumeIDs, model.FeatureProjectData, model.FeatureVolumeFiles)
		if restic.Installed() {
			features = append(features, model.FeatureRestic)
		}
	}
	if s := a.ingress; s != nil {
		features = append(features, model.IngressFeature(s.settings.HTTPPort, s.settings.HTTPSPort))
	}
	if a.newPathExchange() != nil {
		features = append(features, model.FeaturePaths)
	}
	if a.movedPort() != 0 {
		features = append(features, agentport.Moved)
	}
	return features
}

// runVolumeTasks runs each assigned task once, and cancels it when it is no longer assigned. An agent that restarts
// runs them again.
func (a *Agent) runVolumeTasks(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	begun, backups := map[taskID]context.CancelFunc{}, make(chan struct{}, 1)
	copies := &volumeCopies{}
	backups <- struct{}{}
	work.Go(func() { a.finishInterruptedBackups(ctx, backups) })
	for a.tasksDue.Wait(ctx) {
		a.mu.Lock()
		tasks, fetched := a.state.desired.VolumeTasks, a.state.fetched
		for id, cancel := range begun {
			if !slices.ContainsFunc(tasks, func(t *model.VolumeTask) bool { return id == taskID{t.Job, t.Kind} }) {
				cancel()
				delete(begun, id)
				delete(a.state.results, id)
			}
		}
		a.mu.Unlock()
		copies.forgetRemoved()
		for _, t := range tasks {
			id := taskID{t.Job, t.Kind}
			if begun[id] != nil {
				continue
			}
			task := &volumeTask{VolumeTask: t, fetched: fetched, agentEnds: ctx.Done(), copies: copies}
			ctx, cancel := context.WithCancel(ctx)
			begun[id] = cancel
			work.Go(func() { a.runVolumeTask(ctx, task, backups) })
		}
	}
	return nil
}

// volumeTask is a task in progress.
type volumeTask struct {
	*model.VolumeTask
	fetched   time.Time // when the server's clock showed Now
	agentEnds <-chan struct{}
	host      volumeHost
	dir       string // of the volumes
	session   *restic.Session
	copies    *volumeCopies
	result    model.VolumeTaskResult
}

// runVolumeTask runs a task and records its result, unless ctx ends. backups lets one backup run at a time.
func (a *Agent) runVolumeTask(ctx context.Context, t *volumeTask, backups chan struct{}) {
	if t.Kind == model.BackupTask {
		select {
		case backups <- struct{}{}:
			defer func() { <-backups }()
		case <-ctx.Done():
			return
		}
	}
	began := time.Now()
	t.result = model.VolumeTaskResult{Job: t.Job, Kind: t.Kind}
	err := a.doVolumeTask(ctx, t)
	if err != nil {
		t.result.Failure = model.Printable(err.Error(), model.MaxReasonBytes)
		a.o.Logger.Warn("a volume task failed", "job", t.Job, "task", t.Kind, "err", withoutOutput(err))
	} else {
		a.o.Logger.Info("a volume task is done", "job", t.Job, "task", t.Kind, "took", time.Since(began))
	}
	a.noteResult(ctx, t)
}

// noteResult has the result of a task reported, unless the task was cancelled.
func (a *Agent) noteResult(ctx context.Context, t *volumeTask) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if ctx.Err() == nil {
		a.state.results[taskID{t.Job, t.Kind}] = t.result
		a.reportDue.Raise()
	}
}

func (a *Agent) doVolumeTask(ctx context.Context, t *volumeTask) (err error) {
	var able bool
	if t.host, able = a.o.Driver.(volumeHost); !able {
		return errNoVolumeTasks
	}
	if err := t.checkNames(); err != nil {
		return err
	}
	if t.dir, err = t.host.VolumesDir(); err != nil {
		return err
	}
	switch t.Kind {
	case model.RenameTask:
		return a.renameVolumes(ctx, t)
	case model.ImportTask:
		return a.importVolume(ctx, t)
	case model.SendTask, model.ReceiveTask, model.ReceiveRestTask:
		return a.doMoveTask(ctx, t)
	}
	transport, connected := a.o.Registry.(restic.Transport)
	if !connected {
		return errNoVolumeTasks
	}
	if t.session, err = restic.Open(transport, t.Job, t.Key); err != nil {
		return err
	}
	defer t.session.Close()
	switch t.Kind {
	case model.BackupTask:
		if err := a.checkBackupSources(t); err != nil {
			return err
		}
		return a.backUp(ctx, t)
	case model.FetchTask, model.ListTask:
		return t.fetch(ctx)
	}
	return errors.New("this agent does not support the task: upgrade it")
}

// checkNames refuses names that must not be used in paths.
func (t *volumeTask) checkNames() error {
	for _, o := range t.Volumes {
		for _, name := range []string{o.Name, o.As, o.KeptAs, o.Temporary} {
			if err := model.CheckName("volume", cmp.Or(name, o.Name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// note adds the backups of a volume to the result. used names the backup that was created or read.
func (t *volumeTask) note(name, used string, backups []model.VolumeBackup) {
	t.result.Volumes = append(t.result.Volumes,
		model.VolumeResult{Name: name, Backup: used, Backups: backups[:min(len(backups), model.MaxListedBackups)]})
}

// renameVolumes carries out a RenameTask. It reports each obstacle, and retries until it works.
func (a *Agent) renameVolumes(ctx context.Context, t *volumeTask) error {
	away := a.newFailureLog("a volume cannot be renamed yet")
	for _, o := range t.Volumes {
		for err := a.renameVolume(ctx, t, o); err != nil; err = a.renameVolume(ctx, t, o) {
			t.result.Failure = model.Printable(err.Error(), model.MaxReasonBytes)
			a.noteResult(ctx, t)
			if away.LogFailure(ctx, err, time.Second); !delay.Sleep(ctx, time.Second) {
				return ctx.Err()
			}
		}
	}
	t.result.Failure = ""
	return nil
}

// renameVolume skips the steps that an earlier attempt has taken.
func (a *Agent) renameVolume(ctx context.Context, t *volumeTask, o model.JobVolume) error {
	if o.Temporary != "" {
		if _, err := os.Lstat(filepath.Join(t.dir, o.Temporary)); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if _, err := os.Lstat(refillNote(t.dir, o.Temporary)); err == nil {
			return a.finishRefill(ctx, t, o) // without the lock, because it can take long
		}
	}
	a.volumes.changes.Lock()
	defer a.volumes.changes.Unlock()
	have, err := t.host.Volumes(ctx)
	if err != nil {
		return err
	}
	if slices.Contains(have, o.As) && !slices.Contains(have, o.KeptAs) {
		d, err := a.readVolume(filepath.Join(t.dir, o.As))
		if err != nil || o.VolumeID != "" && d.ID != o.VolumeID { // the job is about another copy
			return err
		}
		if d.Mounted {
			return fmt.Errorf("%s is a mount point: unmount its disk, which keeps its files",
				filepath.Join(t.dir, o.As))
		}
		if err := t.moveVolume(ctx, o.As, o.KeptAs); err != nil {
			return err
		}
	}
	if o.Temporary == "" {
		return nil
	}
	return t.moveVolume(ctx, o.Temporary, o.As)
}

func (t *volumeTask) moveVolume(ctx context.Context, from, to string) error {
	return volumedir.Rename(filepath.Join(t.dir, from), filepath.Join(t.dir, to),
		func() error { return t.host.RenameVolume(ctx, from, to) })
}

// resultsLocked returns the results of the tasks that have ended.
func (a *Agent) resultsLocked() []model.VolumeTaskResult {
	return slices.SortedFunc(maps.Values(a.state.results), func(x, y model.VolumeTaskResult) int {
		return cmp.Or(cmp.Compare(x.Job, y.Job), cmp.Compare(x.Kind, y.Kind))
	})
}

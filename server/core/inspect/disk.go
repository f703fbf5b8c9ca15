package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// diskState is the newest check of the disk that stores the state. It is not part of the state, which cannot be written
// when the disk is full or fails.
type diskState struct {
	mu      sync.Mutex
	disk    model.Disk
	problem model.ConditionName // empty: none
	since   time.Time
}

// Disk returns the newest check of the disk that stores the state, or a zero value before the first check.
func (r *Area) Disk() model.Disk {
	r.disk.mu.Lock()
	defer r.disk.mu.Unlock()
	return r.disk.disk
}

// StorageFailure returns why the server cannot store changes, or nil. It never waits for the disk.
func (r *Area) StorageFailure() error {
	if condition := r.diskCondition(); condition != nil && condition.Name == model.DiskFailed {
		return errors.New(condition.Reason)
	}
	return r.Ready()
}

// diskCondition returns DISK_FAILED, DISK_LOW or nil. It looks for a hanging write itself, because watchDisk may hang
// on the same disk.
func (r *Area) diskCondition() *model.Condition {
	waited := r.Store.HangsFor()
	if waited == 0 {
		return r.disk.condition()
	}
	cause := "the disk of " + cmp.Or(r.Disk().Path, "the data directory") + " does not respond"
	if len(r.ListServers()) > 1 {
		cause += ", or too few of the other servers store the write"
	}
	return &model.Condition{
		Name:   model.DiskFailed,
		Status: model.Holds,
		Since:  state.Stamp(r.Opts.Now().Add(-waited)).Truncate(time.Second),
		Reason: "a write hangs: " + cause + "; mutations are refused, and the health that nodes and services show " +
			"may be out of date. Instances and services continue",
	}
}

// watchDisk checks the disk of the store until ctx ends.
func (r *Area) watchDisk(ctx context.Context) error {
	failing := false
	for {
		disk, err := r.Store.CheckDisk(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && !failing:
			r.Logger.Warn("cannot check the disk of the data directory; retrying", "err", err)
		case err == nil:
			r.logDisk(r.disk.update(disk, state.Stamp(r.Opts.Now())))
		}
		failing = err != nil
		select {
		case <-ctx.Done():
			return nil
		case <-delay.Tick(r.Opts.SweepInterval):
		}
	}
}

// update stores a check. It returns the condition that begins with it, or whether a condition ended.
func (s *diskState) update(disk model.Disk, now time.Time) (begun *model.Condition, ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.problem
	s.disk, s.problem = disk, ""
	switch {
	case disk.Failure != "":
		s.problem = model.DiskFailed
	case disk.Low():
		s.problem = model.DiskLow
	}
	if s.problem == before {
		return nil, false
	}
	s.since = now
	return s.conditionLocked(), s.problem == ""
}

func (r *Area) logDisk(begun *model.Condition, ended bool) {
	disk := r.Disk()
	switch {
	case begun != nil:
		r.Logger.Warn("the disk of the data directory has a problem", "condition", begun.Name,
			"path", disk.Path, "free", phrase.Size(disk.Free), "reason", begun.Reason)
	case ended:
		r.Logger.Info("the disk of the data directory has recovered", "path", disk.Path, "free", phrase.Size(disk.Free))
	}
}

func (s *diskState) condition() *model.Condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conditionLocked()
}

func (s *diskState) conditionLocked() *model.Condition {
	if s.problem == "" {
		return nil
	}
	room := fmt.Sprintf("%s of %s left", phrase.Size(s.disk.Free), phrase.Size(s.disk.Size))
	condition := &model.Condition{Name: s.problem, Status: model.Holds, Since: s.since}
	if s.problem == model.DiskFailed {
		condition.Reason = fmt.Sprintf("%s (%s); mutations are refused until then, and instances and services continue",
			s.disk.Failure, room)
		return condition
	}
	condition.Reason = fmt.Sprintf("the disk of %s has %s; free some space there, or enlarge it: "+
		"mutations are refused once it is full and the reserve is spent", s.disk.Path, room)
	return condition
}

package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/mattn/go-sqlite3"
	"golang.org/x/sys/unix"
	"gorm.io/gorm"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

// errDiskFull is the error that SQLite returns for a full disk.
var errDiskFull error = sqlite3.Error{Code: sqlite3.ErrFull}

// CheckDisk returns the free space of the data directory's disk, and whether the database can be written. A full disk
// counts as failed once ordinary requests have spent their share of the reserve, although other writes still succeed.
// After a write failed because of the disk, each call tries a small write until one succeeds.
func (s *Store) CheckDisk(ctx context.Context) (model.Disk, error) {
	defer s.beginCall()()
	d := model.Disk{Path: s.o.Dir}
	var disk unix.Statfs_t
	if err := unix.Statfs(s.o.Dir, &disk); err != nil {
		return d, fmt.Errorf("read the free space of %s: %w", s.o.Dir, err)
	}
	space := diskreserve.SpaceOf(&disk)
	d.Free, d.Size = space.Free, space.Size
	if disk.Flags&unix.ST_RDONLY != 0 {
		d.Failure = "the disk of " + s.o.Dir +
			" is mounted read-only; see the kernel's log for the reason, repair it and mount it writable"
		return d, nil
	}
	if diskreserve.IsExhausted(s.o.Dir, growth, keptByRequests) {
		d.Failure = s.transient(errDiskFull)
		return d, nil
	}
	if !s.diskFailed.Load() {
		return d, nil
	}
	err := s.tx(ctx, func(*gorm.DB) error { return nil }) // an empty transaction still updates the counter
	if why := s.transient(err); why != "" {
		d.Failure = why
		return d, nil
	}
	s.diskFailed.Store(err != nil)
	return d, err
}

// isDiskFailure reports whether a write failed because of the disk.
func isDiskFailure(err error) bool {
	cause, _ := errors.AsType[sqlite3.Error](err)
	switch cause.Code {
	case sqlite3.ErrFull, sqlite3.ErrIoErr, sqlite3.ErrReadonly, sqlite3.ErrPerm, sqlite3.ErrCantOpen:
		return true
	}
	return false
}

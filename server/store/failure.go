package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"syscall"

	"github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/model"
)

// refused returns the error of an operation that changed nothing. Temporary causes become UNAVAILABLE. Others, such as
// a violated constraint, are wrapped as they are. It returns nil for nil.
func (s *Store) refused(what string, err error) error {
	if err == nil {
		return nil
	}
	if isDiskFailure(err) {
		s.diskFailed.Store(true)
	}
	why := s.transient(err)
	if why == "" {
		return fmt.Errorf("%s: %w", what, err)
	}
	return model.Errorf(model.Unavailable, "%s: %s: %w", what, why, err)
}

// transient returns the cause and the next step of a temporary error, or "" for other errors.
func (s *Store) transient(err error) string {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return "the database took too long; try again"
	}
	if errors.Is(err, sql.ErrConnDone) || errors.Is(err, driver.ErrBadConn) || s.closed.Load() {
		return "the database is closed; try again when the server is back"
	}
	cause, ok := errors.AsType[sqlite3.Error](err)
	if !ok {
		return ""
	}
	if cause.Code == sqlite3.ErrIoErr && cause.SystemErrno == syscall.ENOSPC {
		cause.Code = sqlite3.ErrFull
	}
	switch cause.Code {
	case sqlite3.ErrFull:
		return "the disk of " + s.o.Dir + " is full; free some space there and try again"
	case sqlite3.ErrBusy, sqlite3.ErrLocked, sqlite3.ErrProtocol:
		return "another process holds the database " + s.path() + "; stop that process and try again"
	case sqlite3.ErrCorrupt, sqlite3.ErrNotADB:
		return "the database " + s.path() + " is damaged; " + s.remedyForLoss("stop the server and restore a backup")
	case sqlite3.ErrReadonly, sqlite3.ErrPerm, sqlite3.ErrCantOpen:
		return "the database " + s.path() + " cannot be written: its disk became read-only (see the kernel's log), or its permissions changed; repair that and try again"
	case sqlite3.ErrIoErr:
		return "the disk of " + s.o.Dir + " fails; see the kernel's log, and try again"
	case sqlite3.ErrNomem, sqlite3.ErrInterrupt, sqlite3.ErrAbort, sqlite3.ErrSchema:
		return "the database was interrupted; try again"
	}
	return ""
}

package store

import (
	"context"
	"io/fs"
	"log/slog"
	"time"
)

// The defaults of Options.
const (
	defaultBusyTimeout = 5 * time.Second
	defaultReaders     = 4
)

// Options contains the settings of a Store. Dir is required.
type Options struct {
	// Dir is the data directory. It is created if it is missing.
	Dir string
	// Logger receives one line per migration; default: none.
	Logger *slog.Logger
	// BusyTimeout limits how long a write waits for another process's lock; default 5 s.
	BusyTimeout time.Duration
	// Readers is the number of concurrent reads of the log; default 4.
	Readers int
	// Restored is the reason that operators see when the database was restored from a backup. When it is empty, Open
	// detects most restores itself.
	Restored string
	// Remains are names in Dir of files, and of directories with content, that are created only after
	// the database. Open refuses to create a database beside one of them. Default: none.
	Remains []string
	// RestoreAdvice says how to restore a backup, in the errors about a database that is lost or damaged. Default:
	// "restore a backup".
	RestoreAdvice string
	// Replica is set on one of several servers. Open then begins no term: see Replicate and TakeOver.
	Replica bool
	// ShareKey gives the other servers the encryption key before its first use. Default: there are none.
	ShareKey func(ctx context.Context, key []byte) error
	// ForgetSecrets lets Open delete the values of secrets if their key cannot be used, and nothing else is encrypted.
	ForgetSecrets bool
	// Fault injects errors in tests: the error that it returns for a point occurs there. It is nil in production.
	Fault func(Point) error

	migrations fs.FS // default: the embedded ones
}

// Point is a step at which Options.Fault can inject an error.
type Point string

// The points of a commit, in their order, and the points of a compaction and of a read.
const (
	BeforeWrite  Point = "before-write"  // the transaction has begun
	BeforeCommit Point = "before-commit" // all rows are written
	DuringCommit Point = "during-commit" // COMMIT fails and nothing is committed
	AfterCommit  Point = "after-commit"  // committed, but the result is lost
	Verify       Point = "verify"        // before the counter is read after a failed COMMIT
	BeforeSweep  Point = "before-sweep"  // before the next part of the log is compacted; no transaction is open
	BeforeRead   Point = "before-read"   // before the log or the audit is read
)

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.BusyTimeout <= 0 {
		o.BusyTimeout = defaultBusyTimeout
	}
	if o.RestoreAdvice == "" {
		o.RestoreAdvice = "restore a backup"
	}
	if o.Readers <= 0 {
		o.Readers = defaultReaders
	}
	if o.Fault == nil {
		o.Fault = func(Point) error { return nil }
	}
	if o.migrations == nil {
		o.migrations = embedded()
	}
	return o
}

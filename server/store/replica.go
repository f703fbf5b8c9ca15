package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"

	"github.com/pressly/goose/v3"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

// Log is the replicated log of several servers.
type Log interface {
	// Append returns nil once a majority has stored the entry and Apply has taken it on this server. Its errors are
	// those of Commit.
	Append(ctx context.Context, entry []byte) error
}

// Replicate sends all later writes through a log, which passes them to Apply on each server.
func (s *Store) Replicate(log Log) {
	_ = s.lockWrites(context.Background()) // it fails only if the context ends
	defer s.unlockWrites()
	s.log = log
}

// Format returns the newest format of the database that this version knows.
func (s *Store) Format() int64 { return s.format }

// Applied returns the index of the newest entry that the database has.
func (s *Store) Applied() uint64 { return s.applied.Load() }

// propose tries a transaction, rolls it back, and appends its statements to the log. So the log gets nothing that the
// database refuses. It leaves keep parts of the disk's reserve. The caller holds s.writing.
func (s *Store) propose(ctx context.Context, keep int, do func(*gorm.DB) error) error {
	e, err := s.try(ctx, do)
	if err != nil {
		return err
	}
	encoded, err := e.encode()
	if err != nil {
		return err
	}
	// A leader that cannot store an entry loses its leadership. If no other server can take over, nobody would answer
	// queries or send the alert. The entry is written twice: to the log, and to the database.
	if !diskreserve.MakeRoom(s.o.Dir, growth+2*int64(len(encoded)), keep) {
		return errDiskFull
	}
	return s.log.Append(ctx, encoded)
}

func (s *Store) try(ctx context.Context, do func(*gorm.DB) error) (*entry, error) {
	tx := s.writer.WithContext(ctx).Begin()
	if tx.Error != nil {
		return nil, tx.Error
	}
	defer tx.Rollback()
	e := &entry{Format: s.format}
	if err := tx.Raw("SELECT applied FROM counter").Scan(&e.After).Error; err != nil {
		return nil, err
	}
	recording, r := tx.Session(&gorm.Session{Context: ctx}), &recorder{ConnPool: tx.Statement.ConnPool}
	recording.Statement.ConnPool = r
	if err := do(recording); err != nil {
		return nil, err
	}
	e.Statements = r.statements
	return e, r.err
}

// Apply executes an entry of the log in one transaction. It skips an entry that was written for another state, as every
// server does, and then returns false. After an error, call it again. CONFLICT: a newer version wrote the entry.
func (s *Store) Apply(ctx context.Context, index uint64, encoded []byte) (taken bool, err error) {
	e, err := decodeEntry(encoded)
	if err != nil {
		return false, err
	}
	if e.Format > s.format {
		return false, s.tooOld(e.Format)
	}
	if taken, err = s.apply(ctx, index, e); err != nil {
		return false, s.refused("apply the replicated log", err)
	}
	s.diskFailed.Store(false)
	s.applied.Store(max(index, s.Applied()))
	return taken, nil
}

func (s *Store) tooOld(format int64) error {
	return model.Errorf(model.Conflict,
		"the other servers write format %d, and this version knows formats up to %d: upgrade it", format, s.format)
}

func (s *Store) apply(ctx context.Context, index uint64, e *entry) (taken bool, err error) {
	ctx = context.WithoutCancel(ctx)
	tx := s.writer.WithContext(ctx).Begin()
	if tx.Error != nil {
		return false, tx.Error
	}
	defer tx.Rollback() // no effect after a commit
	var applied uint64
	if err := tx.Raw("SELECT applied FROM counter").Scan(&applied).Error; err != nil || applied >= index {
		return false, err // a COMMIT that reported an error had succeeded
	}
	if taken = applied == e.After; !taken {
		e.Statements = []statement{{SQL: countWrite}}
	}
	for _, one := range append(e.Statements, statement{"UPDATE counter SET applied = ?", []any{index}}) {
		if _, err := tx.Statement.ConnPool.ExecContext(ctx, one.SQL, one.Args...); err != nil {
			return false, err
		}
	}
	if err := tx.Commit().Error; err != nil {
		s.discard(ctx)
		return false, err
	}
	return taken, nil
}

// TakeOver begins the term of a replica that was elected, as Open does for a single server.
func (s *Store) TakeOver(ctx context.Context) error {
	var c counter
	err := s.tx(ctx, func(tx *gorm.DB) error {
		s.encryption = nil // another leader may have changed it
		if err := tx.Raw("UPDATE counter SET term = term + 1 RETURNING *").Scan(&c).Error; err != nil {
			return err
		}
		m, err := markOf(tx, &c)
		if err != nil {
			return err
		}
		return noteStart(tx, m, m.Sequences)
	})
	if err != nil {
		return s.refused("take over", err)
	}
	s.self.Store(new(c.identity()))
	return nil
}

// resume opens the database of a replica, which is empty until its first Install. It writes nothing.
func (s *Store) resume(ctx context.Context) error {
	var c counter
	if err := s.writer.WithContext(ctx).Limit(1).Find(&c).Error; err != nil {
		return err
	}
	if s.o.Restored == "" && !fileIDOf(s.path()).same(parseFileID(c.File)) {
		return model.Errorf(model.Conflict,
			"%s is a copy of the data directory of one of several servers, and could vote twice. If a majority of "+
				"the servers runs: remove this one with muster server remove, empty the directory, and join again. "+
				"If they are lost: run muster server recover --data-dir %s", s.o.Dir, shellWord(s.o.Dir))
	}
	s.applied.Store(c.Applied)
	s.self.Store(new(c.identity()))
	return nil
}

// Install replaces the content of a replica by a Snapshot of another one, in one transaction. It changes that file.
// CONFLICT: a newer version wrote it.
func (s *Store) Install(ctx context.Context, path string) error {
	err := s.install(ctx, path)
	if err == nil {
		err = s.resume(ctx)
	}
	return s.refused("install the database of another server", err)
}

func (s *Store) install(ctx context.Context, path string) (err error) {
	from, err := sql.Open(sqlite.DriverName, fileDSN(path, url.Values{"mode": {"rw"}, "_synchronous": {"OFF"}}))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	if err := s.upgradeCopy(ctx, from); err != nil {
		return err
	}
	to, err := s.writer.DB()
	if err != nil {
		return err
	}
	// The file and the count of its writes are those of this server: see checkContinuity.
	var writes, applied uint64
	if err := to.QueryRowContext(ctx, "SELECT coalesce(max(writes), 0) FROM counter").Scan(&writes); err != nil {
		return err
	}
	err = from.QueryRowContext(ctx, "UPDATE counter SET file = ?, writes = ? RETURNING applied",
		fileIDOf(s.path()).String(), writes+1).Scan(&applied)
	if err != nil {
		return err
	}
	if applied < s.Applied() {
		return fmt.Errorf("it ends with entry %d, before this one's %d", applied, s.Applied())
	}
	source, err := from.Conn(ctx)
	if err != nil {
		return err
	}
	defer source.Close()
	return copyDatabase(ctx, to, source)
}

// upgradeCopy checks the database of another server, and migrates it if that server is older.
func (s *Store) upgradeCopy(ctx context.Context, db *sql.DB) error {
	found, err := look(ctx, db)
	switch {
	case err != nil:
		return err
	case found.application != applicationID || found.damage != "ok":
		return errors.New("it is damaged")
	case found.version > s.format:
		return s.tooOld(found.version)
	}
	provider, err := goose.NewProvider(goose.DialectSQLite3, db, s.o.migrations,
		goose.WithLogger(goose.NopLogger()), goose.WithDisableGlobalRegistry(true))
	if err == nil {
		_, err = provider.Up(ctx)
	}
	return err
}

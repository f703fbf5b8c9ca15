package store

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"os"
	"strings"

	"github.com/mattn/go-sqlite3"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// snapshotPages is the number of pages copied between two checks of the context: 4 MiB.
const snapshotPages = 1024

// Snapshot writes a copy of the database, as of one commit, to a new file with mode 0600. Commits continue meanwhile.
// Use Examine to verify the copy.
func (s *Store) Snapshot(ctx context.Context, path string) error {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return s.refused("copy the database", err)
	}
	if err := s.snapshot(ctx, path); err != nil {
		return s.refused("copy the database", errors.Join(err, os.Remove(path)))
	}
	return nil
}

func (s *Store) snapshot(ctx context.Context, path string) (err error) {
	from, err := sql.Open(sqlite.DriverName, s.historyDSN())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	to, err := sql.Open(sqlite.DriverName, fileDSN(path, url.Values{"mode": {"rw"}, "_synchronous": {"OFF"}}))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	observed, err := s.ObservedUntil(ctx) // before the copy, which then has all history up to that time
	if err != nil {
		return err
	}
	// The transaction keeps the source at one commit. Without it, each commit would restart the copy.
	tx, err := from.Conn(ctx)
	if err != nil {
		return err
	}
	defer tx.Close()
	if _, err := tx.ExecContext(ctx, "BEGIN; SELECT count(*) FROM counter"); err != nil {
		return err
	}
	if err := copyDatabase(ctx, to, tx); err != nil {
		return err
	}
	if _, err := to.ExecContext(ctx, "UPDATE uptime_mark SET at = max(at, ?)", observed.Unix()); err != nil {
		return err
	}
	// The copy must be a single file.
	_, err = to.ExecContext(ctx, "PRAGMA journal_mode = DELETE")
	return err
}

func copyDatabase(ctx context.Context, to *sql.DB, from *sql.Conn) error {
	copied, err := to.Conn(ctx)
	if err != nil {
		return err
	}
	defer copied.Close()
	return copied.Raw(func(target any) error {
		return from.Raw(func(source any) error {
			return copyPages(ctx, sqliteConn(target), sqliteConn(source))
		})
	})
}

func copyPages(ctx context.Context, to, from *sqlite3.SQLiteConn) error {
	b, err := to.Backup("main", from, "main")
	if err != nil {
		return err
	}
	for done := false; !done && err == nil; {
		if err = ctx.Err(); err == nil {
			done, err = b.Step(snapshotPages)
		}
	}
	return errors.Join(err, b.Finish())
}

// Examine reads a whole database file that no server uses, and returns its state without decrypting it. It does not
// modify the file. If the schema is older, it returns an empty state. INVALID: the file is damaged or not a database of
// muster; CONFLICT: a newer muster wrote it.
func Examine(ctx context.Context, path string) (state *model.State, err error) {
	known, err := newest(embedded())
	if err != nil {
		return nil, err
	}
	db, err := sql.Open(sqlite.DriverName,
		fileDSN(path, url.Values{"mode": {"ro"}, "_query_only": {"on"}, "immutable": {"1"}}))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	found, err := look(ctx, db)
	if err != nil {
		return nil, model.Errorf(model.Invalid, "the database cannot be read: %w", err)
	}
	switch {
	case found.application != applicationID || found.version == 0:
		return nil, model.Errorf(model.Invalid, "the database is not a muster database")
	case found.version > known:
		return nil, model.Errorf(model.Conflict,
			"the database has schema version %d and this muster knows versions up to %d: upgrade muster",
			found.version, known)
	}
	if err := checkIntegrity(ctx, db); err != nil {
		return nil, err
	}
	if found.version < known {
		return &model.State{}, nil // it can be loaded only after a migration
	}
	g, err := gorm.Open(sqlite.New(sqlite.Config{Conn: db}),
		&gorm.Config{SkipDefaultTransaction: true, Logger: &counting{}})
	if err != nil {
		return nil, err
	}
	state, err = readState(g.WithContext(ctx))
	if err != nil {
		return nil, model.Errorf(model.Invalid, "the database cannot be loaded: %w", err)
	}
	return state, nil
}

func checkIntegrity(ctx context.Context, db *sql.DB) error {
	for _, check := range []string{"PRAGMA integrity_check(1)", "SELECT coalesce((SELECT \"table\" FROM pragma_foreign_key_check LIMIT 1), 'ok')"} {
		var result string
		if err := db.QueryRowContext(ctx, check).Scan(&result); err != nil {
			return model.Errorf(model.Invalid, "the database is damaged: %w", err)
		}
		if result != "ok" {
			return model.Errorf(model.Invalid, "the database is damaged: %s", strings.TrimSpace(result))
		}
	}
	return nil
}

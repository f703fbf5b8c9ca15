package store

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/mattn/go-sqlite3"
	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// SaveLastSeen stores when nodes were last seen, with one statement. It causes no revision. Unknown nodes are ignored.
func (s *Store) SaveLastSeen(ctx context.Context, seen map[model.NodeUID]time.Time) error {
	const update = "UPDATE nodes SET last_seen = seen.value FROM json_each(?) AS seen WHERE uid = seen.key"
	return s.refused("save when nodes were last seen", s.saveTimes(ctx, update, seen))
}

// SaveLastUsed stores when keys were last used, with one statement. It causes no revision. Unknown keys are ignored.
func (s *Store) SaveLastUsed(ctx context.Context, used map[model.KeyID]time.Time) error {
	const update = `UPDATE access_keys SET last_used_at = used.value FROM json_each(?) AS used
		WHERE access_keys.id = used.key`
	return s.refused("save when keys were last used", s.saveTimes(ctx, update, used))
}

// saveTimes runs a statement whose only argument is a JSON object with the times.
func (s *Store) saveTimes[K ~string](ctx context.Context, update string, times map[K]time.Time) error {
	if len(times) == 0 {
		return nil
	}
	texts := make(map[K]string, len(times))
	for key, at := range times {
		texts[key] = at.UTC().Format(sqlite3.SQLiteTimestampFormats[0])
	}
	list, _ := json.Marshal(texts) // only texts
	return s.exec(ctx, update, string(list))
}

// forgetRows limits the number of rows that one transaction deletes.
const forgetRows = 500

// ForgetRequests deletes idempotency keys that are older than `before`.
func (s *Store) ForgetRequests(ctx context.Context, before time.Time) error {
	const statement = `DELETE FROM requests WHERE (principal, request_id) IN (
		SELECT principal, request_id FROM requests WHERE at < ? LIMIT ?)`
	return s.refused("forget old requests", s.deleteBefore(ctx, statement, before))
}

// ForgetAudit deletes the audit entries that are older than `before`.
func (s *Store) ForgetAudit(ctx context.Context, before time.Time) error {
	const statement = "DELETE FROM audit WHERE id IN (SELECT id FROM audit WHERE at < ? LIMIT ?)"
	return s.refused("forget the old audit", s.deleteBefore(ctx, statement, before))
}

// deleteBefore repeats a statement that takes a time and a limit, until no old row is left. It uses small transactions,
// so that other writes can run between them.
func (s *Store) deleteBefore(ctx context.Context, statement string, before time.Time) error {
	for {
		var deleted int64
		err := s.tx(ctx, func(tx *gorm.DB) error {
			gone := tx.Exec(statement, before.UTC(), forgetRows)
			deleted = gone.RowsAffected
			return gone.Error
		})
		if err != nil || deleted < forgetRows {
			return err
		}
	}
}

// Checkpoint copies the write-ahead log into muster.db, so that this file alone contains every commit up to now.
// Commits continue meanwhile. It returns false when a reader or another checkpoint prevented a complete copy; the next
// call continues.
func (s *Store) Checkpoint(ctx context.Context) (whole bool, err error) {
	defer s.beginCall()()
	var result struct{ Busy, Log, Checkpointed int }
	if err := s.keeper.WithContext(ctx).Raw("PRAGMA wal_checkpoint(PASSIVE)").Scan(&result).Error; err != nil {
		return false, s.refused("checkpoint the database", err)
	}
	if result.Log < 0 {
		return false, fmt.Errorf("checkpoint the database: it has no write-ahead log")
	}
	return result.Busy == 0 && result.Log == result.Checkpointed, nil
}

// RowsChanged returns SQLite's total_changes() of the writer's connection: the number of rows inserted, updated and
// deleted since it was opened. A failed COMMIT replaces the connection, and the count begins again.
func (s *Store) RowsChanged(ctx context.Context) (int64, error) {
	var n int64
	if err := s.writer.WithContext(ctx).Raw("SELECT total_changes()").Scan(&n).Error; err != nil {
		return 0, fmt.Errorf("count the rows that were changed: %w", err)
	}
	return n, nil
}

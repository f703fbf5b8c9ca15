package store

import (
	"cmp"
	"context"
	"database/sql"
	"time"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// The defaults of model.Retention.
const (
	defaultKeep      = 100_000
	defaultMaxAge    = 72 * time.Hour
	defaultMaxBytes  = 1 << 30
	defaultBatchRows = 500
)

func retention(r model.Retention) model.Retention {
	r.Keep = cmp.Or(r.Keep, defaultKeep)
	r.MaxAge = cmp.Or(r.MaxAge, defaultMaxAge)
	r.MaxBytes = cmp.Or(r.MaxBytes, defaultMaxBytes)
	if r.Now.IsZero() {
		r.Now = time.Now()
	}
	if r.BatchRows <= 0 {
		r.BatchRows = defaultBatchRows
	}
	return r
}

// Compact raises the floor of the change log according to r and deletes the changes below it, except the newest change
// of each live object. It uses small transactions, so that other writes can run between them, and continues where an
// interrupted call ended. It returns the floor and the number of deleted changes, also with an error.
func (s *Store) Compact(ctx context.Context, r model.Retention) (floor model.Position, deleted int64, err error) {
	r = retention(r)
	c, err := s.raiseFloor(ctx, r)
	if err != nil {
		return c.floor(), 0, s.refused("compact the log", err)
	}
	for c.Swept < c.Floor {
		n, err := s.sweep(ctx, &c, r.BatchRows)
		if err != nil {
			return c.floor(), deleted, s.refused("compact the log", err)
		}
		deleted += n
	}
	return c.floor(), deleted, nil
}

// raiseFloor commits the new floor before any change is deleted, so that a reader who checks the floor never misses a
// change.
func (s *Store) raiseFloor(ctx context.Context, r model.Retention) (counter, error) {
	var c counter
	var before int64
	err := s.view(ctx, func(tx *gorm.DB) error {
		if err := tx.Take(&c).Error; err != nil {
			return err
		}
		before = c.Floor
		target, err := target(tx, c, r)
		if err != nil || target <= c.Floor {
			return err
		}
		// Revisions may have gaps, and the floor must be an existing one.
		return tx.Raw(`
			SELECT revision AS floor, batch AS floor_batch FROM changes
			WHERE revision <= ? ORDER BY revision DESC LIMIT 1`, target).Scan(&c).Error
	})
	if err != nil || c.Floor == before {
		return c, err
	}
	if r.Raise != nil {
		r.Raise(c.floor())
	}
	return c, s.exec(ctx, "UPDATE counter SET floor = ?, floor_batch = ? WHERE floor < ?", c.Floor, c.FloorBatch, c.Floor)
}

// target returns the revision to raise the floor to: the newest change that exceeds one of the limits.
func target(tx *gorm.DB, c counter, r model.Retention) (int64, error) {
	floor := c.Floor
	if r.Keep > 0 {
		floor = max(floor, c.Revision-int64(r.Keep))
	}
	floor, err := floorForSize(tx, floor, r.MaxBytes)
	if err != nil || r.MaxAge < 0 {
		return floor, err
	}
	// `at` never decreases, so all changes before the first recent one are old.
	var young sql.NullInt64
	err = tx.Raw("SELECT revision FROM changes WHERE revision > ? AND at >= ? ORDER BY revision LIMIT 1",
		floor, r.Now.Add(-r.MaxAge).UTC()).Scan(&young).Error
	if err != nil {
		return 0, err
	}
	if !young.Valid {
		return c.Revision, nil
	}
	return max(floor, young.Int64-1), nil
}

// floorForSize returns the lowest floor, from a given one on, above which the changes have at most maxBytes.
func floorForSize(tx *gorm.DB, floor, maxBytes int64) (int64, error) {
	// Adding up the changes reads a page for each, which a database below the limit is spared.
	var used int64
	err := tx.Raw(`
		SELECT (page_count - freelist_count) * page_size
		FROM pragma_page_count, pragma_freelist_count, pragma_page_size`).Scan(&used).Error
	if err != nil || used <= maxBytes {
		return floor, err
	}
	var newestExcess sql.NullInt64
	err = tx.Raw(`
		SELECT max(revision) FROM (
			SELECT revision,
				sum(octet_length(object) + coalesce(octet_length(previous), 0)) OVER (ORDER BY revision DESC) AS bytes
			FROM changes WHERE revision > ?)
		WHERE bytes > ?`, floor, maxBytes).Scan(&newestExcess).Error
	return max(floor, newestExcess.Int64), err
}

// sweep compacts the next rows below the floor. After each transaction the log is as if the floor were at its last row.
func (s *Store) sweep(ctx context.Context, c *counter, rows int) (deleted int64, err error) {
	if err := s.o.Fault(BeforeSweep); err != nil {
		return 0, err
	}
	err = s.tx(ctx, func(tx *gorm.DB) error {
		var end sql.NullInt64
		err := tx.Raw(`
			SELECT max(revision) FROM (
				SELECT revision FROM changes WHERE revision > ? AND revision <= ? ORDER BY revision LIMIT ?)`,
			c.Swept, c.Floor, rows).Scan(&end).Error
		if err != nil {
			return err
		}
		if !end.Valid {
			end.Int64 = c.Floor
		}
		gone := tx.Exec(`
			DELETE FROM changes WHERE revision IN (
				SELECT revision FROM (
					SELECT revision, deleted, lead(revision) OVER (PARTITION BY object_id ORDER BY revision) AS newer
					FROM changes
					WHERE revision <= @end AND object_id IN (
						SELECT object_id FROM changes WHERE revision > @swept AND revision <= @end))
				WHERE deleted OR newer IS NOT NULL)`,
			sql.Named("swept", c.Swept), sql.Named("end", end.Int64))
		if gone.Error != nil {
			return gone.Error
		}
		deleted, c.Swept = gone.RowsAffected, end.Int64
		return tx.Exec("UPDATE counter SET swept = ?", c.Swept).Error
	})
	return deleted, err
}

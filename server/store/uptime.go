package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// observedFile extends the table uptime_mark without a write to the database. It has two numbers: the value of that
// table, and a later time up to which no group has changed. With another database, such as a restored one, the first
// number differs and the file is ignored.
const observedFile = "observed"

// ReadUptime calls each for the rows of all groups' histories, sorted by group and day.
func (s *Store) ReadUptime(ctx context.Context, each func(model.UptimeRow)) error {
	rows, err := s.history.WithContext(ctx).Raw("SELECT group_id, day, body FROM uptime ORDER BY group_id, day").Rows()
	if err != nil {
		return s.refused("read the uptime", err)
	}
	defer rows.Close()
	for rows.Next() {
		var row model.UptimeRow
		if err := rows.Scan(&row.GroupID, &row.Day, &row.Body); err != nil {
			return s.refused("read the uptime", err)
		}
		each(row)
	}
	return rows.Err()
}

// SaveUptime writes and deletes rows in one transaction, after which the history is complete up to a time. It causes no
// revision.
func (s *Store) SaveUptime(ctx context.Context, rows []model.UptimeRow, until time.Time) error {
	err := s.tx(ctx, func(tx *gorm.DB) error {
		var written []*model.UptimeRow
		for _, row := range rows {
			if row.Body != "" {
				written = append(written, &row)
				continue
			}
			if err := tx.Exec("DELETE FROM uptime WHERE group_id = ? AND day = ?", row.GroupID, row.Day).Error; err != nil {
				return err
			}
		}
		if err := upsert(tx, written); err != nil {
			return err
		}
		return tx.Exec("REPLACE INTO uptime_mark VALUES (1, ?)", until.Unix()).Error
	})
	return s.refused("save the uptime", err)
}

// MarkObserved notes in a file of this server that the stored history is complete up to a time. A crash may lose that.
func (s *Store) MarkObserved(ctx context.Context, until time.Time) error {
	defer s.beginCall()()
	saved, err := s.uptimeMark(ctx)
	if err != nil || saved == 0 {
		return err
	}
	// Overwriting a fixed length works on a full disk too.
	file, err := os.OpenFile(filepath.Join(s.o.Dir, observedFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%20d %20d\n", saved, until.Unix())
	return errors.Join(err, file.Close())
}

// ObservedUntil returns the time up to which the stored history is complete, or zero if there is none.
func (s *Store) ObservedUntil(ctx context.Context) (time.Time, error) {
	saved, err := s.uptimeMark(ctx)
	if err != nil || saved == 0 {
		return time.Time{}, err
	}
	var extended, until int64
	text, _ := os.ReadFile(filepath.Join(s.o.Dir, observedFile)) // without it, more time counts as not observed
	if _, err := fmt.Sscan(string(text), &extended, &until); err != nil || extended != saved {
		return time.Unix(saved, 0), nil
	}
	return time.Unix(max(saved, until), 0), nil
}

func (s *Store) uptimeMark(ctx context.Context) (seconds int64, err error) {
	err = s.history.WithContext(ctx).Raw("SELECT at FROM uptime_mark").Scan(&seconds).Error
	return seconds, s.refused("read the uptime", err)
}

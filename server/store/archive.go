package store

import (
	"context"
	"time"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

var internalKinds = []model.ChangeKind{model.KindKey, model.KindToken}

// stamped is a row of the change log without its object.
type stamped struct {
	Revision int64
	Batch    string
	At       time.Time
}

// lastUntil returns the newest change above a revision that is not later than a time, or the zero value. It searches
// by bisection, because `at` has no index and never decreases.
func lastUntil(tx *gorm.DB, above, head int64, at time.Time) (last stamped, err error) {
	for low, high := above+1, head; low <= high; {
		var row stamped
		middle := low + (high-low)/2
		err := tx.Raw("SELECT revision, batch, at FROM changes WHERE revision >= ? ORDER BY revision LIMIT 1", middle).
			Scan(&row).Error
		if err != nil {
			return last, err
		}
		if row.Revision == 0 || row.At.After(at) {
			high = middle - 1
		} else {
			last, low = row, row.Revision+1
		}
	}
	return last, nil
}

// PositionAtTime returns the position of the newest change that is not later than a time. COMPACTED: changes of that
// time may have been deleted.
func (s *Store) PositionAtTime(ctx context.Context, at time.Time) (model.Position, error) {
	p, err := s.readLog(ctx, func(tx *gorm.DB, c counter, p *model.Position) error {
		last, err := lastUntil(tx, max(c.Floor-1, 0), c.Revision, at)
		*p = model.Position{Revision: last.Revision, Tag: last.Batch}
		if err != nil || p.Revision > 0 || c.Floor == 0 {
			return err
		}
		// The change at the floor is deleted if it deleted its object. It was at most as late as the compaction.
		if c.Floor == c.Revision && time.Since(at) < time.Minute {
			*p = c.floor()
			return nil
		}
		e := model.Errorf(model.Compacted, "the change log begins after %s: choose a later time, or keep more "+
			"changes with --retain-changes and --retain-for", at.UTC().Format(time.RFC3339))
		e.Details = map[string]any{"oldest": model.Cursor{Epoch: c.Epoch, Position: c.floor()}.String()}
		return e
	})
	if err != nil && model.CodeOf(err) != model.Compacted {
		err = s.refused("read the log", err)
	}
	return p, err
}

// NewestChanges returns the newest change up to a revision of each object that existed then, without keys and tokens.
// COMPACTED: the revision is below the floor.
func (s *Store) NewestChanges(ctx context.Context, revision int64) ([]*model.Change, error) {
	changes, err := s.readLog(ctx, func(tx *gorm.DB, c counter, changes *[]*model.Change) error {
		if revision < c.Floor {
			return s.compacted(revision, c)
		}
		return tx.Where(`revision IN (
			SELECT max(revision) FROM changes INDEXED BY changes_object
			WHERE revision <= ? GROUP BY object_id)`, revision).
			Where("NOT deleted AND kind NOT IN ?", internalKinds).Find(changes).Error
	})
	return s.decoded(changes, err)
}

// ChangesBefore returns up to limit changes below a revision that match a filter, newest first, without those of keys
// and tokens. The text of the filter is searched in the id, name, status, reason and actor.
func (s *Store) ChangesBefore(
	ctx context.Context, f model.TimelineFilter, before int64, limit int,
) ([]*model.Change, error) {
	changes, err := s.readLog(ctx, func(tx *gorm.DB, c counter, changes *[]*model.Change) error {
		var from, to stamped
		var err error
		if to.Revision = c.Revision; f.Until != nil {
			to, err = lastUntil(tx, 0, c.Revision, *f.Until)
		}
		if err == nil && f.Since != nil {
			from, err = lastUntil(tx, 0, c.Revision, f.Since.Add(-time.Nanosecond))
		}
		if err != nil {
			return err
		}
		q := tx.Where("revision > ? AND revision < ? AND kind NOT IN ?",
			from.Revision, min(before, to.Revision+1), internalKinds)
		if len(f.Kinds) > 0 {
			q = q.Where("kind IN ?", f.Kinds)
		}
		if f.ObjectID != nil {
			q = q.Where("object_id = ?", *f.ObjectID)
		}
		if f.Text != nil {
			q = q.Where("instr(lower("+searchedText+"), lower(?)) > 0", *f.Text)
		}
		return q.Order("revision DESC").Limit(limit).Find(changes).Error
	})
	return s.decoded(changes, err)
}

// searchedText is the SQL expression for the text in which a search looks. Besides the stored values, it has the words
// with which the console shows them, such as "rolled back" for ROLLED_BACK, and "failing" for a CRITICAL check. The
// console also shows the causes of a problem that begins.
const searchedText = `concat_ws(' ',
	replace(kind, '_', ' '), coalesce(object ->> 'name', object ->> 'id'), object_id, status, reason, actor,
	replace(previous_status || ' ' || status, '_', ' '),
	iif(kind = 'PROBLEM' AND NOT deleted, object ->> 'because', ''),
	iif(deleted, iif(kind = 'PROBLEM', 'resolved', 'deleted'), ''),
	iif(instr(reason, 'CRITICAL') OR object ->> 'health' = 'UNHEALTHY', 'failing', ''))`

// AuditMatching returns up to limit audit entries below an id that match a filter, newest first. With targets, an entry
// must name one of them.
func (s *Store) AuditMatching(
	ctx context.Context, f model.TimelineFilter, targets []string, before int64, limit int,
) ([]*model.AuditEntry, error) {
	db := s.history.WithContext(ctx)
	q := filtered(db.Where("id < ?", before), &model.AuditFilter{Since: f.Since})
	if f.Until != nil {
		q = q.Where("at <= ?", f.Until.UTC())
	}
	if len(targets) > 0 {
		named := db.Where("0")
		for _, target := range targets {
			named = named.Or("instr(' ' || target || ' ', ?) > 0", " "+target+" ")
		}
		q = q.Where(named)
	}
	if f.Text != nil {
		const text = "action || ' ' || target || ' ' || outcome || ' ' || reason || ' ' || name"
		q = q.Where("instr(lower("+text+"), lower(?)) > 0", *f.Text)
	}
	return s.findAudit(q.Order("id DESC").Limit(limit))
}

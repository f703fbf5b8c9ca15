package store

import (
	"context"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// AuditBefore returns up to limit audit entries that match the filter, newest first. They precede the entry with the id
// `before`; 0 means to begin with the newest.
func (s *Store) AuditBefore(ctx context.Context, f *model.AuditFilter, before int64, limit int) ([]*model.AuditEntry, error) {
	q := s.history.WithContext(ctx).Order("id DESC").Limit(limit)
	if before > 0 {
		q = q.Where("id < ?", before)
	}
	return s.findAudit(filtered(q, f))
}

func (s *Store) findAudit(q *gorm.DB) ([]*model.AuditEntry, error) {
	entries, err := s.read(func(entries *[]*model.AuditEntry) error { return q.Find(entries).Error })
	if err != nil {
		return nil, s.refused("read the audit", err)
	}
	return entries, nil
}

func filtered(q *gorm.DB, f *model.AuditFilter) *gorm.DB {
	if f == nil {
		return q
	}
	if f.Key != nil {
		q = q.Where(map[string]any{"key": *f.Key})
	}
	if f.Action != nil {
		q = q.Where("action = ? COLLATE NOCASE", *f.Action)
	}
	if f.Target != nil { // an entry lists its objects, separated by blanks
		q = q.Where("instr(' ' || target || ' ', ?) > 0", " "+*f.Target+" ")
	}
	if f.Refused != nil && *f.Refused {
		q = q.Where("outcome <> ?", model.AuditDone)
	} else if f.Refused != nil {
		q = q.Where("outcome = ?", model.AuditDone)
	}
	if f.Since != nil {
		q = q.Where("at >= ?", f.Since.UTC())
	}
	return q
}

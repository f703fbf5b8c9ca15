package store

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// LastBackup returns the last completed backup, or nil when there is none.
func (s *Store) LastBackup(ctx context.Context) (*model.Backup, error) {
	var found []*model.Backup
	if err := s.history.WithContext(ctx).Find(&found).Error; err != nil {
		return nil, s.refused("read when the last backup was made", err)
	}
	if len(found) == 0 {
		return nil, nil
	}
	return found[0], nil
}

// SaveBackup stores the last completed backup, unless the stored one is newer.
func (s *Store) SaveBackup(ctx context.Context, b *model.Backup) error {
	err := s.exec(ctx, `
			INSERT INTO backup (id, at, revision, size, target) VALUES (1, ?, ?, ?, ?)
			ON CONFLICT DO UPDATE SET at = excluded.at, revision = excluded.revision, size = excluded.size, target = excluded.target
			WHERE excluded.at > at`, b.At.UTC(), b.Revision, b.Size, b.Target)
	return s.refused("save when the last backup was made", err)
}

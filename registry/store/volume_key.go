package store

import (
	"context"

	"gorm.io/gorm"
)

// volumeKey is the only row of its table.
type volumeKey struct {
	ID     int    `gorm:"column:id;primaryKey"`
	Secret string `gorm:"column:secret"`
}

// TableName returns the name of the database table.
func (volumeKey) TableName() string { return "volume_backup_key" }

// VolumeBackupKey returns the key that encrypts the backups of volumes, or "" if there is none.
func (s *Store) VolumeBackupKey(ctx context.Context) (string, error) {
	var row volumeKey
	if err := s.history.WithContext(ctx).Limit(1).Find(&row).Error; err != nil {
		return "", s.refused("read the key of volume backups", err)
	}
	return row.Secret, nil
}

// SaveVolumeBackupKey adds or replaces the key. It causes no revision.
func (s *Store) SaveVolumeBackupKey(ctx context.Context, key string) error {
	if err := s.tx(ctx, func(tx *gorm.DB) error { return upsert(tx, []*volumeKey{{1, key}}) }); err != nil {
		return s.refused("save the key of volume backups", err)
	}
	return nil
}

package store

import "context"

// VolumeBackupKey returns the key that encrypts the backups of volumes, or "" if there is none.
func (s *Store) VolumeBackupKey(ctx context.Context) (string, error) {
	key, err := s.readText(ctx, volumeKeyColumn(), onlyRow)
	return key, s.refused("read the key of volume backups", err)
}

// SaveVolumeBackupKey adds or replaces the key. It causes no revision.
func (s *Store) SaveVolumeBackupKey(ctx context.Context, key string) error {
	return s.refused("save the key of volume backups", s.writeText(ctx, volumeKeyColumn(), onlyRow, key))
}

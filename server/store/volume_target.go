package store

import "context"

// volumeTargetName is the row of the target among the secrets of the cluster, because it may have credentials.
const volumeTargetName = "volume-backup-target"

// VolumeBackupTarget returns the settings of the place for the backups of volumes, or "" if there are none.
func (s *Store) VolumeBackupTarget(ctx context.Context) (string, error) {
	settings, err := s.readText(ctx, secretColumn(), volumeTargetName)
	return settings, s.refused("read the destination of volume backups", err)
}

// SaveVolumeBackupTarget adds or replaces the settings. It causes no revision.
func (s *Store) SaveVolumeBackupTarget(ctx context.Context, settings string) error {
	err := s.writeText(ctx, secretColumn(), volumeTargetName, settings)
	return s.refused("store the destination of volume backups", err)
}

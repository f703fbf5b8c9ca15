package store

import (
	"context"

	"gorm.io/gorm"
)

// EnsureSecret returns a secret that is the same for the life of the cluster. The first call with a name stores initial
// as the secret, which causes no revision.
func (s *Store) EnsureSecret(ctx context.Context, name, initial string) (string, error) {
	secret, err := s.readText(ctx, secretColumn(), name)
	if err == nil && secret == "" {
		err = s.tx(ctx, func(tx *gorm.DB) (err error) {
			if secret, err = secretColumn().read(tx, s.newCoder(tx, true), name); err != nil || secret != "" {
				return err
			}
			secret = initial
			return secretColumn().write(tx, s.newCoder(tx, false), name, secret)
		})
	}
	if err != nil {
		return "", s.refused("provide the secret of "+name, err)
	}
	return secret, nil
}

// Authority returns the certificate authority that SaveAuthority stored, or nil when there is none.
func (s *Store) Authority(ctx context.Context) ([]byte, error) {
	text, err := s.readText(ctx, authorityColumn(), onlyRow)
	if err != nil {
		return nil, s.refused("read the certificate authority", err)
	}
	if text == "" {
		return nil, nil
	}
	return []byte(text), nil
}

// SaveAuthority replaces the certificate authority; nil deletes it. It causes no revision.
func (s *Store) SaveAuthority(ctx context.Context, pem []byte) error {
	return s.refused("save the certificate authority", s.writeText(ctx, authorityColumn(), onlyRow, string(pem)))
}

// VolumeBackupKey returns the key that encrypts the backups of volumes, or "" if there is none.
func (s *Store) VolumeBackupKey(ctx context.Context) (string, error) {
	key, err := s.readText(ctx, volumeKeyColumn(), onlyRow)
	return key, s.refused("read the key of volume backups", err)
}

// SaveVolumeBackupKey adds or replaces the key. It causes no revision.
func (s *Store) SaveVolumeBackupKey(ctx context.Context, key string) error {
	return s.refused("save the key of volume backups", s.writeText(ctx, volumeKeyColumn(), onlyRow, key))
}

// volumeTargetName is the row of the target among the secrets of the cluster, because it may have credentials.
const volumeTargetName = "volume-backup-target"

// VolumeBackupTarget returns the settings of the place for the backups of volumes, or "" if there are none.
func (s *Store) VolumeBackupTarget(ctx context.Context) (string, error) {
	settings, err := s.readText(ctx, secretColumn(), volumeTargetName)
	return settings, s.refused("read the destination of volume backups", err)
}

// SaveVolumeBackupTargetAndKey replaces both at once, because neither is of use with the other's predecessor.
func (s *Store) SaveVolumeBackupTargetAndKey(ctx context.Context, settings, key string) error {
	err := s.writeCredential(ctx, func(tx *gorm.DB) error {
		coder := s.newCoder(tx, false)
		if err := secretColumn().write(tx, coder, volumeTargetName, settings); err != nil {
			return err
		}
		return volumeKeyColumn().write(tx, coder, onlyRow, key)
	})
	return s.refused("store the destination and the key of volume backups", err)
}

// SaveVolumeBackupTarget adds or replaces the settings. It causes no revision.
func (s *Store) SaveVolumeBackupTarget(ctx context.Context, settings string) error {
	err := s.writeText(ctx, secretColumn(), volumeTargetName, settings)
	return s.refused("store the destination of volume backups", err)
}

// backupSeriesName is the row that the backups of --backup-to keep among the secrets of the cluster.
const backupSeriesName = "backup-series"

// BackupSeries returns the text of the last SaveBackupSeries, or "" if there was none.
func (s *Store) BackupSeries(ctx context.Context) (string, error) {
	record, err := s.readText(ctx, secretColumn(), backupSeriesName)
	return record, s.refused("read how scheduled backups are encrypted", err)
}

// SaveBackupSeries adds or replaces the record of the server's scheduled backups. It causes no revision.
func (s *Store) SaveBackupSeries(ctx context.Context, record string) error {
	err := s.writeText(ctx, secretColumn(), backupSeriesName, record)
	return s.refused("store how scheduled backups are encrypted", err)
}

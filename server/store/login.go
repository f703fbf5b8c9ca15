package store

import (
	"context"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// RegistryLogins returns the settings of all OCI registries, sorted by host.
func (s *Store) RegistryLogins(ctx context.Context) (all []*model.RegistryLogin, err error) {
	err = s.view(ctx, func(tx *gorm.DB) error {
		if err := tx.Order("host").Find(&all).Error; err != nil {
			return err
		}
		c := s.newCoder(tx, true)
		all = copies(all, c.convertLogin)
		return c.err
	})
	if err != nil {
		return nil, s.refused("read the logins of registries", err)
	}
	return all, nil
}

// SaveRegistryLogin adds or replaces the settings of a registry. It causes no revision.
func (s *Store) SaveRegistryLogin(ctx context.Context, l model.RegistryLogin) error {
	err := s.writeCredential(ctx, func(tx *gorm.DB) error {
		c := s.newCoder(tx, false)
		c.convertLogin(&l)
		if c.err != nil {
			return c.err
		}
		return upsert(tx, []*model.RegistryLogin{&l})
	})
	return s.refused("save the login of a registry", err)
}

// DeleteRegistryLogin deletes the settings of a registry, if there are any. It causes no revision.
func (s *Store) DeleteRegistryLogin(ctx context.Context, host string) error {
	err := s.writeCredential(ctx, func(tx *gorm.DB) error {
		return tx.Delete(&model.RegistryLogin{}, "host = ?", host).Error
	})
	return s.refused("delete the login of a registry", err)
}

// CredentialWrites counts the changes since Open that cause no revision, and that a backup needs: of the logins of
// registries, of the certificate authority, and of the key and the destination of backups.
func (s *Store) CredentialWrites() int64 { return s.credentialWrites.Load() }

func (s *Store) writeCredential(ctx context.Context, write func(*gorm.DB) error) error {
	if err := s.tx(ctx, write); err != nil {
		return err
	}
	s.credentialWrites.Add(1)
	return nil
}

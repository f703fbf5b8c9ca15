package store

import (
	"context"

	"gorm.io/gorm"
)

// EnsureSecret returns a secret that is the same for the life of the cluster. The first call with a name stores initial
// as the secret, which causes no revision.
func (s *Store) EnsureSecret(ctx context.Context, name, initial string) (string, error) {
	var secret string
	read := func() error {
		return s.history.WithContext(ctx).Raw("SELECT secret FROM secrets WHERE name = ?", name).Scan(&secret).Error
	}
	err := read()
	if err == nil && secret == "" {
		err = s.tx(ctx, func(tx *gorm.DB) error {
			const insert = "INSERT INTO secrets (name, secret) VALUES (?, ?) ON CONFLICT DO NOTHING"
			return tx.Exec(insert, name, initial).Error
		})
		if err == nil {
			err = read()
		}
	}
	if err != nil {
		return "", s.refused("provide the secret of "+name, err)
	}
	return secret, nil
}

package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// encryptionRow is the only row of its table. Without it, nothing is encrypted.
type encryptionRow struct {
	ID     int        `gorm:"column:id;primaryKey;autoIncrement:false"`
	KeyID  string     `gorm:"column:key_id"`
	Since  *time.Time `gorm:"column:since"` // nil: only the values of secrets are encrypted
	Erased bool       `gorm:"column:erased"`
}

func (encryptionRow) TableName() string { return "encryption" }

// Encryption returns the state of encryption at rest.
func (s *Store) Encryption(ctx context.Context) (*model.Encryption, error) {
	c := s.newCoder(s.history.WithContext(ctx), true)
	if c.err != nil {
		return nil, s.refused("read the state of encryption", c.err)
	}
	e := &model.Encryption{KeyID: c.KeyID, KeyFile: s.keyPath(), Since: c.Since}
	switch {
	case c.Since == nil:
		e.Status = model.EncryptionSecretsOnly
	case c.Erased:
		e.Status = model.EncryptionOn
	default:
		e.Status = model.EncryptionIncomplete
	}
	return e, nil
}

// prepareSecrets makes sure that a batch's secrets will be encrypted, with a key that outlasts this server.
func (s *Store) prepareSecrets(ctx context.Context, b *model.Batch) error {
	if !slices.ContainsFunc(b.Objects, isSecretValue) {
		return nil
	}
	key, err := s.EnsureKey(ctx)
	if err != nil {
		return err
	}
	if c := s.newCoder(s.history.WithContext(ctx), false); c.err != nil || c.KeyID == c.key.id {
		return c.err
	}
	if s.o.ShareKey != nil {
		if err := s.o.ShareKey(ctx, key); err != nil {
			return err
		}
	}
	return s.tx(ctx, func(tx *gorm.DB) error { return s.encryptRows(tx, nil) })
}

// encryptBatch returns a batch as it is stored. The caller holds s.writing.
func (s *Store) encryptBatch(tx *gorm.DB, b *model.Batch) (*model.Batch, error) {
	if s.encryption == nil {
		c := s.newCoder(tx, false)
		if c.err != nil {
			return nil, c.err
		}
		s.encryption = &c.encryptionRow
	}
	c := coder{encryptionRow: *s.encryption, key: s.key.Load()}
	b = c.convertBatch(*b)
	return b, c.err
}

// EncryptAll encrypts all marked columns in one transaction, and from then on. Call Vacuum on each server afterwards,
// and then MarkErased. It can be repeated, and causes no revision.
func (s *Store) EncryptAll(ctx context.Context) error {
	if _, err := s.EnsureKey(ctx); err != nil {
		return err
	}
	err := s.tx(ctx, func(tx *gorm.DB) error { return s.encryptRows(tx, new(time.Now().UTC())) })
	return s.refused("encrypt the database", err)
}

// encryptRows writes the marked columns that are still plain again. Without since, these are only secrets.
func (s *Store) encryptRows(tx *gorm.DB, since *time.Time) error {
	s.encryption = nil
	before := s.newCoder(tx, true)
	if before.err != nil || before.Since != nil {
		return before.err
	}
	state, err := readState(tx)
	if err != nil {
		return err
	}
	after := &coder{encryptionRow: encryptionRow{ID: 1, KeyID: before.key.id, Since: since}, key: before.key}
	var plain model.Batch
	if since != nil {
		plain = markedRows(state)
		if err := encryptCredentials(tx, before, after); err != nil {
			return err
		}
	}
	plain.Objects = slices.DeleteFunc(state.Objects, func(o *model.Object) bool {
		return len(o.Sealed) == 0 || isSecretValue(o) && before.KeyID != "" || !isSecretValue(o) && since == nil
	})
	if err := writeBatch(tx, after.convertBatch(plain), nil); err != nil {
		return err
	}
	return upsert(tx, []*encryptionRow{&after.encryptionRow})
}

// encryptCredentials encrypts the tables that are not part of the state.
func encryptCredentials(tx *gorm.DB, before, after *coder) error {
	for _, column := range []textColumn{authorityColumn(), volumeKeyColumn(), secretColumn()} {
		var keys []string
		if err := tx.Table(column.table).Pluck(column.key, &keys).Error; err != nil {
			return err
		}
		for _, key := range keys {
			text, err := column.read(tx, before, key)
			if err == nil {
				err = column.write(tx, after, key, text)
			}
			if err != nil {
				return err
			}
		}
	}
	var logins []*model.RegistryLogin
	if err := tx.Find(&logins).Error; err != nil {
		return err
	}
	return upsert(tx, copies(logins, after.convertLogin))
}

func (s *Store) readText(ctx context.Context, column textColumn, key string) (text string, err error) {
	err = s.view(ctx, func(tx *gorm.DB) error {
		text, err = column.read(tx, s.newCoder(tx, true), key)
		return err
	})
	return text, err
}

func (s *Store) writeText(ctx context.Context, column textColumn, key, text string) error {
	return s.writeCredential(ctx, func(tx *gorm.DB) error { return column.write(tx, s.newCoder(tx, false), key, text) })
}

// Vacuum removes the remains of replaced and deleted rows from this server's files. Commits wait meanwhile.
func (s *Store) Vacuum(ctx context.Context) error {
	var result struct{ Busy, Log, Checkpointed int }
	db := s.writer.WithContext(ctx)
	err := db.Exec("VACUUM").Error
	if err == nil {
		err = db.Raw("PRAGMA wal_checkpoint(TRUNCATE)").Scan(&result).Error
	}
	if err == nil && result.Busy != 0 {
		err = errors.New("a backup or another program reads it")
	}
	return s.refused("vacuum the database", err)
}

// MarkErased records that no server has remains of plain values.
func (s *Store) MarkErased(ctx context.Context) error {
	err := s.exec(ctx, "UPDATE encryption SET erased = true")
	return s.refused("save the state of encryption", err)
}

// forgetSecrets deletes the values whose key is lost. Their objects stay, so that it is known who used them.
func (s *Store) forgetSecrets(ctx context.Context) error {
	s.o.Logger.Warn("the values of all secrets are deleted, because their key is lost: set them again")
	return s.tx(ctx, func(tx *gorm.DB) error {
		const forget = "UPDATE objects SET sealed = NULL, body = json_set(body, '$.lost', json('true')) WHERE kind = ?"
		return tx.Exec(forget, model.KindSecretValue).Error
	})
}

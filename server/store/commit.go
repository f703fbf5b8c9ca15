package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"gorm.io/driver/sqlite"
	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// Commit writes a batch in one transaction. It returns
//   - nil: the batch is durable;
//   - an error that wraps model.ErrOutcomeUnknown: memory and database may differ, so the caller must load the state
//     again before anything else;
//   - a *model.Error UNAVAILABLE: nothing was written; a retry may succeed;
//   - any other error: nothing was written, because of the batch's content.
//
// Commit encodes changes without Object. It does not modify b.
func (s *Store) Commit(ctx context.Context, b *model.Batch) error {
	changes, err := encode(b)
	if err != nil {
		return err
	}
	if err := s.prepareSecrets(ctx, b); err != nil {
		return s.refused("the change was not saved", err)
	}
	if err := s.lockWrites(ctx); err != nil {
		return s.refused("the change was not saved", err)
	}
	defer s.unlockWrites()
	if s.log != nil {
		err = s.propose(ctx, partsKeptBy(b), func(tx *gorm.DB) error { return s.write(tx, b, changes) })
		if err == nil || errors.Is(err, model.ErrOutcomeUnknown) {
			return err
		}
		return s.refused("the change was not saved", err)
	}
	return s.withRoom(ctx, partsKeptBy(b), func() error { return s.commitLocally(ctx, b, changes) })
}

func (s *Store) commitLocally(ctx context.Context, b *model.Batch, changes []*model.Change) error {
	tx := s.writer.WithContext(ctx).Begin()
	if tx.Error != nil {
		return s.refused("the change was not saved", tx.Error)
	}
	defer tx.Rollback() // no effect after a commit
	if err := s.write(tx, b, changes); err != nil {
		if errors.Is(err, model.ErrOutcomeUnknown) {
			return err
		}
		return s.refused("the change was not saved", err)
	}
	if err := s.finish(tx); err != nil {
		tx.Rollback()
		s.discard(ctx)
		if err := s.settle(ctx, b, err); err != nil {
			return err
		}
	}
	s.lock.advance(b)
	return nil
}

func (s *Store) write(tx *gorm.DB, b *model.Batch, changes []*model.Change) error {
	if err := s.o.Fault(BeforeWrite); err != nil {
		return err
	}
	if err := advance(tx, b); err != nil {
		return err
	}
	b, err := s.encryptBatch(tx, b)
	if err != nil {
		return err
	}
	if err := writeBatch(tx, b, changes); err != nil {
		return err
	}
	return s.o.Fault(BeforeCommit)
}

func (s *Store) finish(tx *gorm.DB) error {
	if err := s.o.Fault(DuringCommit); err != nil {
		return err
	}
	if err := tx.Commit().Error; err != nil {
		return err
	}
	return s.o.Fault(AfterCommit)
}

// advance updates the counter. It returns model.ErrOutcomeUnknown when the database is not at the revision that memory
// expects.
func advance(tx *gorm.DB, b *model.Batch) error {
	moved := tx.Exec(`
		UPDATE counter
		SET revision = ?, tag = ?, writes = writes + 1, batch = CASE WHEN ? THEN ? ELSE batch END
		WHERE revision = ? AND epoch = ? AND term = ?`,
		b.To, b.Tag, b.To > b.From, b.Tag, b.From, b.Epoch, b.Term)
	if moved.Error != nil {
		return moved.Error
	}
	if moved.RowsAffected != 1 {
		return fmt.Errorf("commit of revision %d: the database is not at revision %d of epoch %s and term %d: %w",
			b.To, b.From, b.Epoch, b.Term, model.ErrOutcomeUnknown)
	}
	return nil
}

// settle determines on a new connection whether a batch was committed although its COMMIT failed. It ignores the
// caller's deadline, because the caller needs a definite result.
func (s *Store) settle(ctx context.Context, b *model.Batch, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.o.BusyTimeout+time.Second)
	defer cancel()
	c, err := s.ask(ctx)
	if err != nil {
		return fmt.Errorf("commit of revision %d failed (%w) and the counter cannot be read (%w): %w",
			b.To, cause, err, model.ErrOutcomeUnknown)
	}
	ours := c.identity() == identity{b.Epoch, b.Term}
	switch {
	case ours && c.Tag == b.Tag && c.Revision == b.To:
		return nil
	case ours && c.Revision == b.From:
		return s.failedCommit(cause)
	}
	return fmt.Errorf("commit of revision %d failed (%w) and the database is at revision %d of epoch %s and term %d: %w",
		b.To, cause, c.Revision, c.Epoch, c.Term, model.ErrOutcomeUnknown)
}

func (s *Store) failedCommit(cause error) error {
	err := s.refused("the change was not saved", cause)
	if model.CodeOf(err) == model.Unavailable {
		return err
	}
	return model.Errorf(model.Unavailable, "the change was not saved: the database refused it; try again: %w", cause)
}

// ask reads the counter on a new connection.
func (s *Store) ask(ctx context.Context) (c counter, err error) {
	if err := s.o.Fault(Verify); err != nil {
		return c, err
	}
	db, err := sql.Open(sqlite.DriverName, s.historyDSN())
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	row := db.QueryRowContext(ctx, "SELECT epoch, term, revision, tag FROM counter")
	return c, row.Scan(&c.Epoch, &c.Term, &c.Revision, &c.Tag)
}

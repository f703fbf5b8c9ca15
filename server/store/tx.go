package store

import (
	"context"
	"database/sql/driver"

	"gorm.io/gorm"
)

// countWrite is part of every transaction, once: see checkContinuity.
const countWrite = "UPDATE counter SET writes = writes + 1"

// lockWrites waits for the turn to write. It uses a channel, because the clock of testing/synctest stands still while a
// goroutine waits for a mutex.
func (s *Store) lockWrites(ctx context.Context) error {
	select {
	case s.writing <- struct{}{}:
		s.endWrite = s.beginCall()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *Store) unlockWrites() {
	s.endWrite()
	<-s.writing
}

// exec runs one statement as tx does.
func (s *Store) exec(ctx context.Context, statement string, args ...any) error {
	return s.tx(ctx, func(tx *gorm.DB) error { return tx.Exec(statement, args...).Error })
}

// tx runs do in one transaction of the writer and increments counter.writes.
func (s *Store) tx(ctx context.Context, do func(*gorm.DB) error) error {
	counted := func(tx *gorm.DB) error {
		if err := do(tx); err != nil {
			return err
		}
		return tx.Exec(countWrite).Error
	}
	if err := s.lockWrites(ctx); err != nil {
		return err
	}
	defer s.unlockWrites()
	if s.log != nil {
		return s.propose(ctx, keptByBackground, counted)
	}
	return s.withRoom(ctx, keptByBackground, func() error { return s.localTx(ctx, counted) })
}

func (s *Store) localTx(ctx context.Context, do func(*gorm.DB) error) error {
	tx := s.writer.WithContext(ctx).Begin()
	if tx.Error != nil {
		return tx.Error
	}
	defer tx.Rollback() // no effect after a commit
	if err := do(tx); err != nil {
		return err
	}
	if err := tx.Commit().Error; err != nil {
		s.discard(ctx)
		return err
	}
	return nil
}

// discard closes the writer's connection, because it may still be in the transaction after a failed COMMIT. The next
// use opens a new one.
func (s *Store) discard(ctx context.Context) {
	pool, err := s.writer.DB()
	if err != nil {
		return
	}
	conn, err := pool.Conn(context.WithoutCancel(ctx))
	if err != nil {
		return // there is no connection
	}
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
	_ = conn.Close()
}

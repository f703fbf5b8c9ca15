package quorum

import (
	"context"
	"errors"
)

// EraseLog waits for a committed entry of the database, and removes all earlier ones from this member's files.
func (g *Group) EraseLog(ctx context.Context, index uint64) error {
	p := &g.progress
	if !p.changed.await(ctx, func() bool { return p.committed.Load() >= index }) ||
		g.Database != nil && !g.awaitApplied(ctx, index) {
		return errors.New("it is behind the replicated log")
	}
	first, err := g.store.FirstIndex()
	if err != nil {
		return err
	}
	if first > 0 && first < index {
		if err := g.raft.Snapshot().Error(); err != nil {
			return err
		}
		if err := g.log.DeleteRange(first, index-1); err != nil {
			return err
		}
	}
	return g.store.vacuum(ctx)
}

// vacuum removes the remains of deleted entries.
func (s *logStore) vacuum(ctx context.Context) error {
	db := s.db.WithContext(ctx)
	if err := db.Exec("VACUUM").Error; err != nil {
		return err
	}
	var result struct{ Busy, Log, Checkpointed int }
	err := db.Raw("PRAGMA wal_checkpoint(TRUNCATE)").Scan(&result).Error
	if err == nil && result.Busy != 0 {
		return errors.New("another program reads its replicated log")
	}
	return err
}

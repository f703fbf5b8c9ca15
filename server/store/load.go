package store

import (
	"context"
	"errors"
	"fmt"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// Load returns the whole state as of one commit, without the change log.
func (s *Store) Load(ctx context.Context) (*model.State, error) {
	var state *model.State
	err := s.view(ctx, func(tx *gorm.DB) (err error) {
		if state, err = readState(tx); err != nil {
			return err
		}
		return s.newCoder(tx, true).convertState(state)
	})
	if err != nil {
		return nil, s.refused("load", err)
	}
	found, self := identity{state.Epoch, state.Term}, *s.self.Load()
	if found != self && s.Applied() > 0 { // the database is replicated, so this is a failover
		return nil, model.Errorf(model.Conflict, "another server leads the cluster now")
	}
	if found != self {
		return nil, model.Errorf(model.Conflict,
			"another server took over the data directory %s (term %d, this one's is %d): stop one of them",
			s.o.Dir, found.term, self.term)
	}
	return state, nil
}

// readState reads the state in one transaction.
func readState(tx *gorm.DB) (*model.State, error) {
	state := &model.State{Sequences: map[string]int64{}}
	var c counter
	var sequences []*sequence
	err := errors.Join(
		tx.Take(&c).Error,
		tx.Find(&sequences).Error,
		tx.Find(&state.Requests).Error,
		tx.Order("ended_at").Find(&state.FormerEpochs).Error,
		tx.Order("id").Find(&state.Starts).Error,
	)
	for _, t := range tables(state, &model.Batch{}, &model.Change{}) {
		err = errors.Join(err, t.load(tx))
	}
	state.ClusterUID, state.Epoch, state.Term = c.ClusterUID, c.Epoch, c.Term
	state.Head, state.Floor = c.head(), c.floor()
	for _, q := range sequences {
		state.Sequences[q.Name] = q.Value
	}
	return state, err
}

// view runs do in one read transaction, so that all its reads see the same commit.
func (s *Store) view(ctx context.Context, do func(*gorm.DB) error) error {
	tx := s.history.WithContext(ctx).Begin()
	if tx.Error != nil {
		return fmt.Errorf("read: %w", tx.Error)
	}
	defer tx.Rollback()
	return do(tx)
}

// viewLog is view for a reader of the change log, which needs the head and the floor of the log.
func (s *Store) viewLog(ctx context.Context, do func(*gorm.DB, counter) error) error {
	return s.view(ctx, func(tx *gorm.DB) error {
		var c counter
		if err := tx.Take(&c).Error; err != nil {
			return err
		}
		return do(tx, c)
	})
}

package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// ChangesAfter returns up to limit changes after a revision, oldest first. With 0 it replays the log from the
// beginning, which gives the changes that compaction retained. Any other revision below the floor returns COMPACTED,
// because changes after it may be missing.
func (s *Store) ChangesAfter(ctx context.Context, after int64, limit int) ([]*model.Change, error) {
	changes, err := s.readLog(ctx, func(tx *gorm.DB, c counter, changes *[]*model.Change) error {
		if after != 0 && after < c.Floor {
			return s.compacted(after, c)
		}
		return tx.Where("revision > ?", after).Order("revision").Limit(limit).Find(changes).Error
	})
	return s.decoded(changes, err)
}

func (s *Store) compacted(after int64, c counter) error {
	err := model.Errorf(model.Compacted,
		"some changes after revision %d were deleted, and the log is complete only after %d: list again",
		after, c.Floor)
	err.Details = map[string]any{"oldest": model.Cursor{Epoch: c.Epoch, Position: c.floor()}.String()}
	return err
}

// ChangesOfAfter returns up to limit changes of one object after a revision, oldest first. Below the floor, only those
// that compaction retained exist.
func (s *Store) ChangesOfAfter(ctx context.Context, objectID string, after int64, limit int) ([]*model.Change, error) {
	changes, err := s.read(func(changes *[]*model.Change) error {
		return s.history.WithContext(ctx).
			Where("object_id = ? AND revision > ?", objectID, after).
			Order("revision").Limit(limit).Find(changes).Error
	})
	return s.decoded(changes, err)
}

// LastChanges returns the n newest changes of each object, newest first, with one statement. The map has no objects
// without changes.
func (s *Store) LastChanges(ctx context.Context, objectIDs []string, n int) (map[string][]*model.Change, error) {
	ids, err := json.Marshal(objectIDs)
	if err != nil {
		return nil, fmt.Errorf("read the log: %w", err)
	}
	// A window function would read every change of each object. This reads only n.
	changes, err := s.read(func(changes *[]*model.Change) error {
		return s.history.WithContext(ctx).Raw(`
			SELECT changes.* FROM (SELECT DISTINCT value AS id FROM json_each(?)) AS object
			JOIN changes ON changes.revision IN (
				SELECT revision FROM changes WHERE object_id = object.id ORDER BY revision DESC LIMIT ?)
			ORDER BY changes.revision DESC`, string(ids), n).Scan(changes).Error
	})
	if _, err := s.decoded(changes, err); err != nil {
		return nil, err
	}
	last := make(map[string][]*model.Change, len(objectIDs))
	for _, c := range changes {
		last[c.ObjectID] = append(last[c.ObjectID], c)
	}
	return last, nil
}

// PositionAt returns the position of a revision, with the tag of the batch that wrote it. It returns false when the log
// does not have the revision or it is below the floor.
func (s *Store) PositionAt(ctx context.Context, revision int64) (model.Position, bool, error) {
	found, err := s.read(func(found *[]model.Position) error {
		return s.history.WithContext(ctx).Raw(`
			SELECT floor AS revision, floor_batch AS tag FROM counter WHERE floor = @revision
			UNION ALL
			SELECT revision, batch FROM changes WHERE revision = @revision AND revision > (SELECT floor FROM counter)`,
			sql.Named("revision", revision)).Scan(found).Error
	})
	if err != nil {
		return model.Position{}, false, s.refused("read the log", err)
	}
	if len(found) == 0 {
		return model.Position{}, false, nil
	}
	return found[0], true, nil
}

// decoded decodes the objects of changes and sets their epoch.
func (s *Store) decoded(changes []*model.Change, err error) ([]*model.Change, error) {
	if model.CodeOf(err) == model.Compacted {
		return nil, err
	}
	if err != nil {
		return nil, s.refused("read the log", err)
	}
	epoch := s.self.Load().epoch
	for _, c := range changes {
		c.Epoch = epoch
		if err := c.Decode(); err != nil {
			return nil, err
		}
	}
	return changes, nil
}

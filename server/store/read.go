package store

import (
	"context"
	"time"

	"gorm.io/gorm"

	"github.com/muster-cloud/muster/model"
)

// readPatience is the interval at which a waiting reader looks whether a write hangs.
const readPatience = time.Second

// read returns the rows that query has read. While a write hangs, it returns UNAVAILABLE instead of waiting for long.
//
// A read can hang with the disk, and SQLite cannot interrupt it then. That happens even on a file system that is only
// frozen for writes, because a reader marks its place in a mapped file. The loops that report the fault read the log
// too, so they must not wait for such a read.
func (s *Store) read[T any](query func(rows *T) error) (none T, err error) {
	if s.abandonedReads.Load() > 0 && s.HangsFor() > 0 {
		return none, s.readHangs()
	}
	type result struct {
		rows T
		err  error
	}
	results, abandoned := make(chan result), make(chan struct{})
	go func() { // not waited for if it hangs
		var r result
		if r.err = s.o.Fault(BeforeRead); r.err == nil {
			r.err = query(&r.rows)
		}
		select {
		case results <- r:
		case <-abandoned:
			s.abandonedReads.Add(-1)
		}
	}()
	for {
		select {
		case r := <-results:
			return r.rows, r.err
		case <-time.After(readPatience):
		}
		if s.HangsFor() > 0 {
			s.abandonedReads.Add(1)
			close(abandoned)
			return none, s.readHangs()
		}
	}
}

func (s *Store) readHangs() error {
	return model.Errorf(model.Unavailable, "the disk of %s does not respond; see muster why", s.o.Dir)
}

// readLog is read in one transaction, for a query that needs the head and the floor of the change log.
func (s *Store) readLog[T any](ctx context.Context, query func(tx *gorm.DB, c counter, rows *T) error) (T, error) {
	return s.read(func(rows *T) error {
		return s.viewLog(ctx, func(tx *gorm.DB, c counter) error { return query(tx, c, rows) })
	})
}

package simulation_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

var (
	errKilled      = errors.New("the server was killed")
	errRejectedRow = errors.New("a rejected row")
)

// diskMode is how the server's disk behaves.
type diskMode string

const (
	diskSlow        diskMode = "slow"        // commits take their time now and then
	diskFast        diskMode = "fast"        // for good, when the faults have ended
	diskFlaky       diskMode = "flaky"       // any step fails now and then
	diskFull        diskMode = "full"        // nothing can be written
	diskUnconfirmed diskMode = "unconfirmed" // it was committed, and nobody can find out
	diskStalled     diskMode = "stalled"     // a commit takes until the mode ends
	diskRejecting   diskMode = "rejecting"   // batches are refused for what is in them
)

func failingDiskModes() []diskMode {
	return []diskMode{diskFlaky, diskFull, diskUnconfirmed, diskStalled, diskRejecting}
}

// diskFaults has the mode of the server's disk, and its end.
type diskFaults struct {
	c      *cluster
	random map[store.Point]*random // what is drawn at one point changes nothing at another

	mu    sync.Mutex
	mode  diskMode
	until time.Time
}

func (c *cluster) newDiskFaults() *diskFaults {
	s := &diskFaults{c: c, random: map[store.Point]*random{}}
	for _, p := range []store.Point{store.BeforeWrite, store.BeforeCommit, store.DuringCommit, store.AfterCommit, store.Verify, store.BeforeSweep} {
		s.random[p] = newRandom(c.seed, "storm/"+string(p))
	}
	return s
}

func (s *diskFaults) set(m diskMode, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mode, s.until = m, time.Now().Add(d)
}

func (s *diskFaults) now() (diskMode, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if left := time.Until(s.until); left > 0 || s.mode == diskFast {
		return s.mode, left
	}
	return diskSlow, 0
}

// inject delays or fails a step of a server's store.
func (s *diskFaults) inject(l *serverRun, p store.Point) error {
	if p == store.BeforeRead { // the simulation judges the server by its log, so that has to stay readable
		return nil
	}
	mode, left := s.now()
	random := s.random[p]
	switch {
	case mode == diskStalled && p == store.BeforeWrite:
		s.delay(l, left)
	case mode != diskFast && random.chance(0.1):
		s.delay(l, random.span(0, 2*time.Second)) // so that a kill meets commits half-way
	}
	if l.isDead() {
		return errKilled
	}
	switch {
	case mode == diskFlaky && random.chance(0.15):
		return sqlite3.Error{Code: sqlite3.ErrIoErr}
	case mode == diskFull && (p == store.BeforeWrite || p == store.BeforeSweep):
		return sqlite3.Error{Code: sqlite3.ErrFull}
	case mode == diskUnconfirmed && p == store.AfterCommit && random.chance(0.5):
		return sqlite3.Error{Code: sqlite3.ErrIoErr}
	case mode == diskUnconfirmed && p == store.Verify && random.chance(0.7):
		return sqlite3.Error{Code: sqlite3.ErrCantOpen}
	case mode == diskRejecting && p == store.BeforeCommit && random.chance(0.4):
		return errRejectedRow
	}
	return nil
}

func (s *diskFaults) delay(l *serverRun, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-l.dead:
	}
}

func (l *serverRun) isDead() bool {
	select {
	case <-l.dead:
		return true
	default:
		return false
	}
}

// disk is the store as the registry of one run has it: what it commits is
// checked, and once that run was killed nothing gets through.
type disk struct {
	*store.Store
	c *cluster
	l *serverRun
}

func (d disk) Load(ctx context.Context) (*model.State, error) {
	if d.l.isDead() {
		return nil, errKilled
	}
	return d.Store.Load(ctx)
}

func (d disk) Commit(ctx context.Context, b *model.Batch) error {
	if d.l.isDead() {
		return errKilled
	}
	d.c.verifyNodeStatuses(d.l, b)
	d.c.judgeLastCommit()
	if err := d.Store.Commit(ctx, b); err != nil {
		return err
	}
	d.c.harms.awaitResult(d.l, b)
	return nil
}

func (d disk) SaveLastSeen(ctx context.Context, seen map[model.NodeUID]time.Time) error {
	if d.l.isDead() {
		return errKilled
	}
	return d.Store.SaveLastSeen(ctx, seen)
}

func (d disk) ForgetRequests(ctx context.Context, before time.Time) error {
	if d.l.isDead() {
		return errKilled
	}
	return d.Store.ForgetRequests(ctx, before)
}

// Compact lets the changeLog read everything before it goes.
func (d disk) Compact(ctx context.Context, keep model.Retention) (model.Position, int64, error) {
	if d.l.isDead() {
		return model.Position{}, 0, errKilled
	}
	d.c.changeLog.read(d.l)
	return d.Store.Compact(ctx, keep)
}

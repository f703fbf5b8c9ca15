package registration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
)

// DefaultParallel is the default of KeeperOptions.Parallel.
const DefaultParallel = 32

// Pauses between attempts of a Keeper.
const (
	retryFirst   = 250 * time.Millisecond
	retryLongest = 5 * time.Second  // maximum while the feed cannot be reached
	refusedFirst = time.Second      // after an entry was refused
	refusedMost  = time.Minute      // maximum after repeated refusals
	disputePause = 30 * time.Second // after another publisher has repeatedly overwritten an entry
	disputes     = 3                // attempts before disputePause applies
	unseenPause  = 5 * time.Second  // time after which a Mirror must have seen an entry
)

// In the first half minute of an outage, probes are frequent and short. A NATS cluster that elects a leader does not
// answer, and a Keeper that misses the time between two elections lets entries expire.
const (
	urgentFor     = 30 * time.Second
	urgentTimeout = time.Second
)

// longOutage is the time without the feed after which an entry may have expired. An entry with the shortest TTL of a
// service lasts for 20 s after its first refresh has failed.
const longOutage = 15 * time.Second

// clockError is the assumed difference between the clocks of this machine and the NATS server. If an entry is refreshed
// more often, the time of its last message does not show when to refresh it next.
const clockError = time.Minute

// errStopped is the result of a job that was interrupted by the end of Run.
var errStopped = errors.New("stopped")

// KeeperOptions contains the settings of a Keeper. The zero value works, except that JetStream requires Origin.
type KeeperOptions struct {
	Origin   string               // uid of our cluster, which our messages carry
	MaxAge   func() time.Duration // how long the stream retains an entry without a TTL; nil: DefaultMaxAge
	Parallel int                  // maximum number of concurrent messages; 0: DefaultParallel
	// OnState is called when the feed becomes unreachable or reachable again, one call at a time. It must not block or
	// call the Keeper.
	OnState func(State)
	Logger  *slog.Logger // nil: slog.Default()
}

// KeeperCounts contains the counters of a Keeper.
type KeeperCounts struct {
	Entries   int // desired entries now
	Pending   int // subjects whose desired state is not reached yet
	Publishes int // acknowledged messages of new and changed entries
	Refreshes int // acknowledged messages that refreshed an entry
	Markers   int // acknowledged markers of removed entries
	Failures  int // messages that were not acknowledged
	Overtaken int // messages rejected because another publisher was faster
	Disputes  int // times that another publisher overwrote an entry of ours
	Refused   int // entries that the feed refuses now
}

// Keeper publishes the desired entries, refreshes them, and removes them when they are no longer desired. It queues no
// messages: each is created from the desired state at the moment of sending.
type Keeper struct {
	pub  Publisher
	opts KeeperOptions
	log  *slog.Logger
	wake chan struct{}
	seed maphash.Seed

	mu      sync.Mutex
	slots   map[string]*slot
	spared  map[string]bool // subjects that Replace spared; nil: Replace has not been called
	due     agenda
	running int
	state   State
	fails   int       // consecutive failed probes, without urgent ones
	retry   time.Time // next attempt while the feed is down
	counts  KeeperCounts
	refused int           // number of slots with an err
	since   time.Time     // since when there are refused entries
	changed chan struct{} // closed at the next change of a slot; nil: no caller waits

	hasCompared bool // a Mirror has read the whole stream
	hasReturned bool // refreshAllLocked was called, and also applies to entries that are found in the stream later

	readingUntil time.Time                 // no job starts before; see awaitReading
	earlier      map[string]earlierMessage // by subject, until its first job
}

// NewKeeper returns a Keeper. Run does its work.
func NewKeeper(pub Publisher, opts KeeperOptions) *Keeper {
	opts.Parallel = cmp.Or(opts.Parallel, DefaultParallel)
	if opts.MaxAge == nil {
		opts.MaxAge = func() time.Duration { return DefaultMaxAge }
	}
	opts.Logger = cmp.Or(opts.Logger, slog.Default())
	return &Keeper{
		pub: pub, opts: opts, log: opts.Logger, wake: make(chan struct{}, 1),
		slots: map[string]*slot{}, state: State{Up: true, Since: time.Now()}, seed: maphash.MakeSeed(),
	}
}

// Set changes the desired entries of some subjects; nil removes an entry. Entries must be valid and must not be
// modified afterwards.
func (k *Keeper) Set(changes map[string]*model.Registration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for subject, want := range changes {
		k.setLocked(subject, want)
	}
	k.poke()
}

// Replace sets all desired entries. Other entries of our origin in the feed are strays, which are removed when a Mirror
// finds them, or Verify with repair. Entries of spared subjects are left to expire instead.
func (k *Keeper) Replace(all map[string]*model.Registration, spared ...string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.spared = make(map[string]bool, len(spared))
	for _, subject := range spared {
		k.spared[subject] = true
	}
	for subject := range k.slots {
		if all[subject] == nil {
			k.setLocked(subject, nil)
		}
	}
	for subject, want := range all {
		k.setLocked(subject, want)
	}
	k.poke()
}

// Update changes some of the entries that Replace set; nil removes an entry. Subjects that are not mentioned stay as
// they are. Entries of spared subjects are left to expire.
func (k *Keeper) Update(changes map[string]*model.Registration, spared ...string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for subject, want := range changes {
		delete(k.spared, subject)
		if want != nil || k.slots[subject] != nil {
			k.setLocked(subject, want)
		}
	}
	for _, subject := range spared {
		if k.spared != nil { // strays are known only after Replace
			k.spared[subject] = true
		}
	}
	k.poke()
}

func (k *Keeper) setLocked(subject string, want *model.Registration) {
	if s := k.slots[subject]; s == nil || !reflect.DeepEqual(s.want, want) {
		k.desireLocked(subject, want)
	}
}

// desireLocked gives a subject a new desired entry, makes its job due, and returns its slot.
func (k *Keeper) desireLocked(subject string, want *model.Registration) *slot {
	s := k.slots[subject]
	if s == nil {
		s = &slot{subject: subject, index: -1}
		k.slots[subject] = s
	}
	s.want, s.retires = want, false
	s.there, s.fails = false, 0
	s.digest = 0
	k.markLocked(s, nil)
	s.version++
	k.scheduleLocked(s, time.Now())
	return s
}

// Desires reports whether a subject has a desired entry.
func (k *Keeper) Desires(subject string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.slots[subject]
	return s != nil && s.want != nil
}

// Wake retries failed work at once, because the feed can be reached again.
func (k *Keeper) Wake() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.fails, k.retry = 0, time.Time{}
	for _, s := range k.slots {
		if s.err != nil { // the stream may have caused the refusal
			k.scheduleLocked(s, time.Now())
		}
	}
	k.poke()
}

// Counts returns the counters.
func (k *Keeper) Counts() KeeperCounts {
	k.mu.Lock()
	defer k.mu.Unlock()
	c := k.counts
	c.Refused = k.refused
	for _, s := range k.slots {
		if s.want != nil {
			c.Entries++
		}
		if !s.there {
			c.Pending++
		}
	}
	return c
}

// Wait waits until the feed has the desired state of the given subjects, or of all if none are given, or until the
// context ends.
func (k *Keeper) Wait(ctx context.Context, subjects ...string) error {
	for {
		k.mu.Lock()
		if k.changed == nil {
			k.changed = make(chan struct{})
		}
		pending, changed := k.pendingLocked(subjects), k.changed
		k.mu.Unlock()
		if pending == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d entries of the discovery feed are not up to date yet: %w",
				pending, context.Cause(ctx))
		case <-changed:
		}
	}
}

func (k *Keeper) pendingLocked(subjects []string) int {
	pending := 0
	if len(subjects) == 0 {
		for _, s := range k.slots {
			if !s.there {
				pending++
			}
		}
	}
	for _, subject := range subjects {
		if s := k.slots[subject]; s != nil && !s.there {
			pending++
		}
	}
	return pending
}

// Run publishes entries until the context ends, and then waits for messages in flight. Entries stay in the feed until
// their TTL ends.
func (k *Keeper) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		k.mu.Lock()
		next := k.launchLocked(ctx, &workers)
		k.mu.Unlock()
		timer.Reset(next)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timer.C:
		case <-k.wake:
		}
	}
}

func (k *Keeper) scheduleLocked(s *slot, at time.Time) {
	if s.busy {
		return // its worker schedules it again
	}
	s.due = at
	k.due.put(s)
}

func (k *Keeper) poke() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// announceLocked wakes the callers of Wait.
func (k *Keeper) announceLocked() {
	if k.changed != nil {
		close(k.changed)
		k.changed = nil
	}
}

// finishLocked applies the outcome of a job and schedules the next one for the slot.
func (k *Keeper) finishLocked(ctx context.Context, j job, o outcome) {
	if ctx.Err() != nil {
		o.err = errStopped
	}
	s := k.slots[j.subject]
	k.running--
	s.busy = false
	k.countLocked(o)
	s.apply(o)
	now := time.Now()
	next := now
	switch same := s.version == j.version; {
	case errors.Is(o.err, errStopped):
	case errors.Is(o.err, ErrUnavailable):
		k.downLocked(j, o.err)
	case !same:
		k.upLocked()
	case errors.Is(o.err, ErrOvertaken):
		k.upLocked()
		if s.fails++; s.fails > disputes {
			next = now.Add(disputePause)
		}
	case o.err != nil:
		k.upLocked()
		next = now.Add(k.refuseLocked(s, o.err))
	default:
		k.upLocked()
		s.there, s.fails, s.wrote = true, 0, now
		k.markLocked(s, nil)
		next = k.nextLocked(s, now, o.wrote)
	}
	if s.want == nil && s.there {
		delete(k.slots, s.subject)
	} else if !next.IsZero() {
		k.scheduleLocked(s, next)
	}
	k.announceLocked()
}

// nextLocked returns when to refresh an entry that the feed has, or zero for never. wrote is zero for an entry that was
// written just now, otherwise the time by the clock of the NATS server. It subtracts a random time, so that entries
// published together are refreshed at different times.
func (k *Keeper) nextLocked(s *slot, now, wrote time.Time) time.Time {
	maxAge := k.opts.MaxAge()
	if s.want == nil || k.pub.Kind() == Noop {
		return time.Time{}
	}
	every := cmp.Or(Refresh(s.want.TTL, maxAge), maxAge/refreshesPerTTL)
	switch {
	case !wrote.IsZero() && every < clockError:
		return now // it might expire first
	case !wrote.IsZero() && k.hasReturned:
		return now
	case wrote.IsZero() || wrote.After(now):
		wrote = now
	}
	return wrote.Add(every - rand.N(every/10+1))
}

func (k *Keeper) downLocked(j job, err error) {
	if !k.state.Up && !j.probe {
		return // sent before the feed went down
	}
	k.retry = time.Now().Add(min(retryFirst<<min(k.fails, 10), retryLongest))
	if j.probe && !j.urgent {
		k.fails++
	}
	if j.urgent && errors.Is(err, context.DeadlineExceeded) {
		k.retry = time.Time{} // it has waited already
	}
	if k.state.Up {
		k.turnLocked(State{Reason: err.Error(), Since: time.Now()})
	}
}

func (k *Keeper) upLocked() {
	k.fails, k.retry = 0, time.Time{}
	if k.state.Up {
		return
	}
	if time.Since(k.state.Since) >= longOutage {
		k.refreshAllLocked()
	}
	k.turnLocked(State{Up: true, Since: time.Now()})
}

// refreshAllLocked makes every entry due, to show readers that this publisher is back. muster render keeps entries that
// have expired until it sees a message from their publisher. Without this refresh, it could keep an entry that was
// withdrawn during the absence for hours, because a Keeper that has restarted writes no marker for it.
func (k *Keeper) refreshAllLocked() {
	now := time.Now()
	k.hasReturned = true
	for _, s := range k.slots {
		if s.there && s.due.After(now) {
			k.scheduleLocked(s, now)
		}
	}
}

func (k *Keeper) turnLocked(s State) {
	k.state = s
	if k.opts.OnState != nil {
		k.opts.OnState(s)
	}
}

func (k *Keeper) countLocked(o outcome) {
	switch {
	case errors.Is(o.err, ErrOvertaken):
		k.counts.Overtaken++
	case o.err != nil:
		k.counts.Failures++
	case o.did == published:
		k.counts.Publishes++
	case o.did == refreshed:
		k.counts.Refreshes++
	case o.did == removed:
		k.counts.Markers++
	}
}

package registration

import (
	"fmt"
	"time"
)

// Refused returns the entries that the feed refuses, with the errors.
func (k *Keeper) Refused() map[string]error {
	k.mu.Lock()
	defer k.mu.Unlock()
	refused := map[string]error{}
	for subject, s := range k.slots {
		if s.err != nil {
			refused[subject] = s.err
		}
	}
	return refused
}

// Flaw describes the entries that the feed refuses, and since when it refuses any. The text is "" when there are none.
func (k *Keeper) Flaw() (string, time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.refused == 0 {
		return "", time.Time{}
	}
	var first *slot // the first by subject, so that the text is stable
	for _, s := range k.slots {
		if s.err != nil && (first == nil || s.subject < first.subject) {
			first = s
		}
	}
	return fmt.Sprintf("%d of the entries are rejected, such as %s: %v", k.refused, first.subject, first.err), k.since
}

// refuseLocked records a refused entry and returns the pause before the next attempt. Only the first one is logged as a
// warning, because one cause may affect thousands of entries.
func (k *Keeper) refuseLocked(s *slot, err error) time.Duration {
	switch {
	case k.refused == 0:
		k.log.Warn("the discovery feed refuses an entry", "subject", s.subject, "err", err)
	case s.err == nil:
		k.log.Debug("the discovery feed refuses another entry", "subject", s.subject, "err", err)
	}
	k.markLocked(s, err)
	s.fails++
	return min(refusedFirst<<min(s.fails-1, 10), refusedMost)
}

// markLocked sets the reason why an entry is refused; nil: it is accepted.
func (k *Keeper) markLocked(s *slot, err error) {
	switch before := s.err != nil; {
	case !before && err != nil:
		if k.refused++; k.refused == 1 {
			k.since = time.Now()
		}
	case before && err == nil:
		if k.refused--; k.refused == 0 {
			k.log.Info("the discovery feed takes every entry again")
		}
	}
	s.err = err
}

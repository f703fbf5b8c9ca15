package registration

import (
	"fmt"
	"time"
)

// Observe records a message that a Mirror saw, so that the Keeper knows the sequence that its next message must expect.
// It also detects other publishers that overwrite our entries.
func (k *Keeper) Observe(m Message) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.noteEarlierLocked(m)
	s := k.slots[m.Subject]
	if s == nil || s.busy || m.Sequence <= s.seq {
		return
	}
	s.observe(m.Sequence, m.Origin == k.opts.Origin)
	if s.want == nil || !s.there || s.ours && s.isWhat(m) {
		return
	}
	k.counts.Disputes++
	k.log.Warn("somebody else has written over an entry of ours",
		"subject", m.Subject, "origin", fmt.Sprintf("%.80q", m.Origin))
	if pause := time.Now().Add(disputePause); pause.Before(s.due) || s.index < 0 {
		s.there = false
		k.scheduleLocked(s, pause)
		k.poke()
	}
}

// Lost records that a Mirror saw the end of an entry. If the entry is still desired, it is published again.
func (k *Keeper) Lost(d Departure) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.earlier, d.Subject)
	s := k.slots[d.Subject]
	if s == nil || s.want == nil || d.Sequence != 0 && d.Sequence <= s.seq {
		return
	}
	s.there = false
	if s.busy {
		s.version++ // the job in progress may have written before the entry was lost
		return
	}
	s.observe(d.Sequence, false)
	k.scheduleLocked(s, time.Now())
	k.poke()
}

// compare applies the subjects that a Mirror has read completely. It publishes entries again that the Mirror should
// have seen and has not. It removes strays: entries of our origin that are not desired.
func (k *Keeper) compare(seen map[string]sight) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	for subject, s := range k.slots {
		if s.want != nil && s.there && !s.busy && now.Sub(s.wrote) >= unseenPause && !seen[subject].entry {
			s.there = false
			k.scheduleLocked(s, now)
		}
	}
	var strays []string
	isStarting := !k.hasCompared
	k.hasCompared = true
	for subject, saw := range seen {
		if isStarting && saw.hasExpired && !k.hasReturned { // markers have no origin, so the entry may have been ours
			k.refreshAllLocked()
		}
		if saw.ours && k.isStrayLocked(subject) {
			strays = append(strays, subject)
			k.setLocked(subject, nil) // its removal checks the origin first
		}
	}
	if len(strays) > 0 {
		k.log.Warn("entries that say they are ours, and that nobody desires, are removed from the discovery feed",
			"count", len(strays), "subjects", strays[:min(10, len(strays))])
	}
	k.poke()
}

// isStrayLocked reports whether an entry of our origin on this subject would be a stray.
func (k *Keeper) isStrayLocked(subject string) bool {
	return k.spared != nil && !k.spared[subject] && k.slots[subject] == nil
}

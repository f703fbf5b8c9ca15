package registration

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Damage is a difference between the desired entries and the feed.
type Damage string

// The kinds of damage.
const (
	Missing   Damage = "missing"       // desired, but not in the feed
	Different Damage = "different"     // the content differs
	WrongTTL  Damage = "wrong ttl"     // the TTL differs
	Foreign   Damage = "not ours"      // another publisher has overwritten it
	Stray     Damage = "not desired"   // has our origin, but is not desired
	Malformed Damage = "not decodable" // has our origin, but is not a valid entry
)

// Finding is a subject with its damage.
type Finding struct {
	Subject string
	Damage  Damage
}

// Verify compares the desired entries with the stream: subject, content, TTL and origin. It returns the differences in
// order of their subjects. Subjects with a message in flight are left out. With repair, the differences are corrected
// in the background; use Wait to wait for that.
//
// It reports strays only after Replace has been called.
func (k *Keeper) Verify(ctx context.Context, s *Stream, repair bool) ([]Finding, error) {
	start := time.Now()
	held, err := Held(ctx, s)
	if err != nil {
		return nil, err
	}
	there := make(map[string]*Message, len(held))
	for i := range held {
		if held[i].Gone == "" {
			there[held[i].Subject] = &held[i]
		}
	}
	findings, err := k.strays(ctx, there)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for subject, s := range k.slots {
		if s.want == nil || s.busy || s.wrote.After(start) || !s.there && s.due.Before(start.Add(disputePause/10)) {
			continue
		}
		if d := k.damage(s.want, there[subject]); d != "" {
			findings = append(findings, Finding{subject, d})
		}
	}
	slices.SortFunc(findings, func(a, b Finding) int { return strings.Compare(a.Subject, b.Subject) })
	if repair {
		k.repairLocked(findings, there)
	}
	return findings, nil
}

// strays returns the entries of our origin that are not desired. It reads each again, because it may have been removed
// since the stream was read.
func (k *Keeper) strays(ctx context.Context, there map[string]*Message) ([]Finding, error) {
	var findings []Finding
	for subject, m := range there {
		if m.Origin != k.opts.Origin || !k.isStray(subject) {
			continue
		}
		last, err := k.pub.Last(ctx, subject)
		if err != nil {
			return nil, err
		}
		if last != nil && last.Gone == "" && last.Origin == k.opts.Origin && k.isStray(subject) {
			findings = append(findings, Finding{subject, strayOf(m)})
		}
	}
	return findings, nil
}

func (k *Keeper) isStray(subject string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.isStrayLocked(subject)
}

func strayOf(m *Message) Damage {
	if m.Err != nil {
		return Malformed
	}
	return Stray
}

// damage compares a desired entry with the message in the stream.
func (k *Keeper) damage(want *model.Registration, m *Message) Damage {
	if m == nil || m.Gone != "" {
		return Missing
	}
	data, err := Encode(want)
	switch {
	case m.Origin != k.opts.Origin:
		return Foreign
	case err != nil || !bytes.Equal(data, m.Data):
		return Different
	case ttlHeader(want) != m.TTL:
		return WrongTTL
	}
	return ""
}

func (k *Keeper) repairLocked(findings []Finding, there map[string]*Message) {
	for _, f := range findings {
		s := k.slots[f.Subject]
		if s == nil {
			s = &slot{subject: f.Subject, index: -1}
			k.slots[f.Subject] = s
		}
		s.there = false
		delete(k.earlier, f.Subject)
		if m := there[f.Subject]; m != nil {
			s.observe(m.Sequence, m.Origin == k.opts.Origin)
		} else {
			s.observe(0, false)
		}
		s.version++
		k.scheduleLocked(s, time.Now())
	}
	k.poke()
}

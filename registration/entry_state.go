package registration

import (
	"bytes"
	"container/heap"
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/model"
)

// slot is the state of one subject in a Keeper.
type slot struct {
	subject string
	want    *model.Registration // desired entry; nil: none
	retires bool                // want is nil, and the marker is to say that the entry is retired
	version int                 // incremented with each change of want
	digest  uint64              // of the message for want; 0: not encoded yet
	seq     uint64              // sequence of the last message on the subject, as far as known
	ours    bool                // that message has our origin
	there   bool                // the feed has the desired state, as far as known
	tried   bool                // a message of ours may still be in flight
	busy    bool                // a worker is processing it
	fails   int                 // consecutive failures
	err     error               // why the entry is refused
	wrote   time.Time           // when the desired state was last confirmed
	due     time.Time
	index   int // index in the agenda; -1: not in it
}

// job is the work on a slot, with the state that the worker needs.
type job struct {
	subject string
	want    *model.Registration
	data    []byte // want, encoded
	retires bool
	version int
	seq     uint64
	ours    bool
	tried   bool
	existed bool // this Keeper has had an entry on the subject
	refresh bool // the entry should already be there
	probe   bool // tests whether the feed is up again
	urgent  bool // a probe with urgentTimeout
}

func (s *slot) job() job {
	return job{
		subject: s.subject,
		want:    s.want,
		retires: s.retires,
		version: s.version,
		seq:     s.seq,
		ours:    s.ours,
		tried:   s.tried,
		existed: !s.wrote.IsZero(),
		refresh: s.there,
	}
}

// onlyChecks reports whether the job refreshes an entry that never expires, which is written only if it is missing.
func (j *job) onlyChecks() bool {
	return j.refresh && j.want.TTL != nil && *j.want.TTL == model.RegistrationTTLForever
}

func (j *job) outcomeOfPublish(seq uint64, err error) outcome {
	did := published
	if j.refresh {
		did = refreshed
	}
	return outcome{did: did, seq: seq, known: err == nil, ours: err == nil, err: err}
}

// action is the completed action of a worker.
type action int

const (
	nothing action = iota
	published
	refreshed
	removed
)

// outcome is the result of a job.
type outcome struct {
	did   action
	seq   uint64
	known bool      // seq is the sequence of the subject's last message
	ours  bool      // that message has our origin
	wrote time.Time // when the desired entry was written before; zero: just now
	err   error
}

// apply records the outcome of a job.
func (s *slot) apply(o outcome) {
	s.ours = o.ours
	switch {
	case errors.Is(o.err, ErrUnavailable) || errors.Is(o.err, errStopped):
		s.tried = true
	case o.known:
		s.observe(o.seq, o.ours)
	}
}

// observe records the last message on the subject. A write of ours still in flight will be rejected unless it expects
// this sequence.
func (s *slot) observe(seq uint64, ours bool) {
	s.tried = s.tried && seq == s.seq
	s.seq, s.ours = seq, ours
}

// isWhat reports whether a message contains the desired entry.
func (s *slot) isWhat(m Message) bool {
	data, err := Encode(s.want)
	return err == nil && bytes.Equal(data, m.Data)
}

// perform does a job: it publishes or removes the entry. If the write was overtaken, it reads the subject's last
// message for the next attempt.
func (k *Keeper) perform(ctx context.Context, j job) outcome {
	if j.urgent {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, urgentTimeout)
		defer cancel()
	}
	if j.want == nil {
		return k.remove(ctx, j)
	}
	if j.onlyChecks() {
		if last, err := k.pub.Last(ctx, j.subject); err != nil || last != nil && last.Sequence == j.seq {
			return outcome{err: err, ours: err == nil}
		}
	}
	seq, err := k.pub.Publish(ctx, j.want, j.seq)
	if errors.Is(err, ErrOvertaken) {
		return k.look(ctx, j, err)
	}
	return j.outcomeOfPublish(seq, err)
}

// look reads the last message on the subject of a rejected write. If it is the desired entry, as after a restart of
// this process, nothing is written. Otherwise the next job writes again, with the entry that is desired then.
func (k *Keeper) look(ctx context.Context, j job, overtaken error) outcome {
	last, err := k.pub.Last(ctx, j.subject)
	switch {
	case err != nil:
		return outcome{err: err}
	case last == nil:
		return outcome{known: true, err: overtaken}
	case k.damage(j.want, last) == "":
		return outcome{seq: last.Sequence, known: true, ours: true, wrote: last.At}
	default:
		return outcome{seq: last.Sequence, known: true, ours: last.Origin == k.opts.Origin, err: overtaken}
	}
}

// remove removes an entry if it is ours.
func (k *Keeper) remove(ctx context.Context, j job) outcome {
	if !j.ours && k.pub.Kind() == JetStream {
		last, err := k.pub.Last(ctx, j.subject)
		if err != nil {
			return outcome{err: err}
		}
		// A reader may keep an entry that has expired, so it needs a marker too.
		hasExpired := j.existed && (last == nil || last.Gone == Expired)
		if last == nil {
			last = &Message{Gone: Purged}
		}
		// A message of ours that expects this sequence may still be in flight. Only a marker makes the server reject
		// it.
		late := j.tried && last.Sequence == j.seq
		switch {
		case hasExpired, j.retires && k.lacksRetirement(last):
		case last.Gone == "" && last.Origin != k.opts.Origin && late:
			return outcome{err: ErrOvertaken} // not ours to remove: check again later
		case last.Gone == "" && last.Origin != k.opts.Origin, last.Gone != "" && !late:
			return outcome{did: nothing}
		}
		j.seq = last.Sequence
	}
	sendMarker := k.pub.Remove
	if j.retires {
		sendMarker = k.pub.Retire
	}
	seq, err := sendMarker(ctx, j.subject, j.seq)
	return outcome{did: removed, seq: seq, known: err == nil, ours: err == nil, err: err}
}

// agenda is a queue of slots, ordered by their due time. It implements heap.Interface.
type agenda []*slot

func (a agenda) first() *slot {
	if len(a) == 0 {
		return nil
	}
	return a[0]
}

// put adds a slot, or moves it after a change of its due time.
func (a *agenda) put(s *slot) {
	if s.index >= 0 {
		heap.Fix(a, s.index)
		return
	}
	heap.Push(a, s)
}

func (a *agenda) remove(s *slot) { heap.Remove(a, s.index) }

func (a agenda) Len() int           { return len(a) }
func (a agenda) Less(i, j int) bool { return a[i].due.Before(a[j].due) }

// Swap swaps two slots and updates their indexes.
func (a agenda) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].index, a[j].index = i, j
}

// Push appends a slot.
func (a *agenda) Push(x any) {
	s := x.(*slot)
	s.index = len(*a)
	*a = append(*a, s)
}

// Pop removes and returns the last slot.
func (a *agenda) Pop() any {
	last := (*a)[len(*a)-1]
	*a = (*a)[:len(*a)-1]
	last.index = -1
	return last
}

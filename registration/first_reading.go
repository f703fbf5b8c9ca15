package registration

import (
	"context"

	"github.com/nats-io/nats.go/jetstream"
)

// firstReading tracks a reader until it has read every entry that has existed since the reader was opened.
//
// It is not sufficient to read up to the message that was last at the beginning. A refresh deletes the entry's message
// and appends a new one, so an entry can move behind that point before the reader gets to it. Nor can the reader wait
// until no message is left: on a busy feed, new messages arrive during each round trip to the server.
//
// So a reader that finds more messages behind that point requests the stream's subjects. An entry keeps its subject
// through every refresh, and the reading is complete when each listed subject has been read once.
type firstReading struct {
	through   uint64          // last sequence of the stream at the beginning, or at the latest list of subjects
	mayBeDone bool            // it is time to ask the server
	read      map[string]bool // subjects that have been read
	awaited   map[string]bool // unread subjects that were in every list; nil: no list was requested yet
}

func newFirstReading(lastSequence, pending uint64) *firstReading {
	return &firstReading{through: lastSequence, mayBeDone: pending == 0, read: map[string]bool{}}
}

// noteMessage records a message that was read. pending is the server's count of the messages that follow it. The server
// miscounts while messages are replaced, so that count only determines when to ask.
func (f *firstReading) noteMessage(m *Message, pending uint64) {
	f.read[m.Subject] = true
	delete(f.awaited, m.Subject)
	mayBeLast := pending == 0 && f.awaited == nil
	f.mayBeDone = mayBeLast || m.Sequence >= f.through
}

// noteList records the subjects that the stream has now. A subject that is new since an earlier list is not awaited,
// or a steady flow of new entries could prolong the reading for ever.
func (f *firstReading) noteList(state jetstream.StreamState) {
	awaited := map[string]bool{}
	for subject := range state.Subjects {
		isNew := f.awaited != nil && !f.awaited[subject]
		if !f.read[subject] && !isNew {
			awaited[subject] = true
		}
	}
	f.awaited, f.through = awaited, state.LastSeq
}

func (f *firstReading) hasReadList() bool { return f.awaited != nil && len(f.awaited) == 0 }

// caughtUp reports whether the reader has read every entry that has existed since the reader was opened, in a version
// that is at least as new as that moment.
func (r *reader) caughtUp(ctx context.Context) (bool, error) {
	if r.first == nil {
		return true, nil
	}
	isDone, err := r.checkFirstReading(ctx)
	if isDone {
		r.first = nil
	}
	return isDone, err
}

// checkFirstReading reports whether the first reading is complete. It asks the server only if that is likely.
func (r *reader) checkFirstReading(ctx context.Context) (bool, error) {
	first := r.first
	if first.hasReadList() {
		return true, nil
	}
	if !first.mayBeDone {
		return false, nil
	}
	first.mayBeDone = false
	isBehind, err := r.stream.has(ctx, r.subjects, r.seq+1)
	switch {
	case err != nil:
		return false, err
	case !isBehind:
		return true, nil
	case r.seq < first.through: // the unread message may be older than the reader
		return false, nil
	}
	info, err := r.stream.info(ctx, jetstream.WithSubjectFilter(r.subjects))
	if err != nil {
		return false, err
	}
	first.noteList(info.State)
	return first.hasReadList(), nil
}

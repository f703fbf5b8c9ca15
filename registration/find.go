package registration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
)

// Errors of Lookup and Watch, besides ErrUnavailable.
var (
	// ErrNoStream means that NATS answers, but has no stream with the name in StreamOptions. Readers never create it.
	ErrNoStream = errors.New("the stream of the discovery feed does not exist")
	// ErrRecreated means that the stream was deleted and created again while it was read.
	ErrRecreated = errors.New("the stream was recreated")
)

// Listing is the result of Lookup.
type Listing struct {
	// Entries are sorted by address (IPv4 first) and then by port. They have what the stream knows:
	//
	//   - Registration is the entry as it was published.
	//   - Subject is its subject in the stream, and Key is derived from the subject.
	//   - Origin is the uid of the muster cluster that claims to have published it, and empty for other publishers.
	//   - RegisteredAt is the time at which NATS received its latest message, so each refresh changes it.
	//
	// Only a muster server knows the rest: Own is false, Owners is empty, Revision is 0, and Status is always
	// REGISTERED, never STALE. [model.PreferredEntries] selects the entries with the best priority.
	Entries []*model.Entry
	// StreamID is an opaque text that identifies the stream. If it differs between two lookups, the stream may have been
	// recreated, and entries can be missing only because their publishers have not sent them again yet. The id also
	// changes when a stream goes from one replica to several or back, but not when its leader changes.
	StreamID string
}

// Lookup returns the live entries that match a filter, directly from NATS. It needs no muster server. In the filter, an
// empty field or "*" matches any value.
//
// The result never has a removed or expired entry. Invalid messages are skipped, with a warning in the stream's log. If
// several publishers announce the same name, address and port, the result has one of their entries.
//
// Lookup only reads. Make the Stream with NewStream, and do not call its Run or Ensure, which create and repair the
// stream. Lookup may be called concurrently, and takes at most 30 s. It does not wait for NATS to come back, and it
// returns an error instead of a partial result:
//
//   - a [model.Error] with the code INVALID if the filter is invalid
//   - ErrNoStream if the stream does not exist
//   - ErrUnavailable if NATS is unreachable or refuses access, or if ctx ends first
func Lookup(ctx context.Context, stream *Stream, filter model.RegistrationFilter) (*Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var listing *Listing
	w := &watcher{filter: filter}
	w.each = func(event Event) error {
		switch event.Type {
		case EventInterrupted:
			return event.Err
		case EventSynced:
			listing = w.listing()
			return errListed
		}
		return nil
	}
	err := w.run(ctx, stream)
	switch {
	case listing != nil:
		return listing, nil
	case errors.Is(err, ErrRecreated), errors.Is(err, ctx.Err()) && !errors.Is(err, ErrUnavailable):
		return nil, fmt.Errorf("%w: reading was cut short: %w", ErrUnavailable, err)
	}
	return nil, err
}

// errListed ends the watch on which a lookup is built.
var errListed = errors.New("the lookup is complete")

// EventType says what an Event reports.
type EventType string

// The types of events.
const (
	// EventRegister reports an entry that exists at the start, is new, or has changed. A refresh that changes nothing
	// causes no such event.
	EventRegister EventType = "REGISTER"
	// EventRefresh reports that an entry was published again unchanged, which shows that its publisher is running. It
	// is sent only with StreamOptions.ReportRefreshes.
	EventRefresh EventType = "REFRESH"
	// EventWithdraw reports that the publisher of an expired entry has removed that entry, so it will not return with a
	// refresh. It is sent only with StreamOptions.ReportRefreshes.
	EventWithdraw EventType = "WITHDRAW"
	// EventRemove reports that an entry was removed, has expired, or no longer matches the filter.
	EventRemove EventType = "REMOVE"
	// EventSynced reports that the events so far describe the whole stream. It follows the entries that exist at the
	// start, and the changes that were missed during an interruption.
	EventSynced EventType = "SYNCED"
	// EventInterrupted reports that NATS is unreachable or refuses access. It is repeated for each failed attempt. Keep
	// using the entries that you know: none is removed or expires until NATS answers again.
	EventInterrupted EventType = "INTERRUPTED"
)

// Unmatched is the reason for the removal of an entry that still exists, but whose annotations no longer match the
// filter of a watch. No marker has this reason.
const Unmatched Reason = "Unmatched"

// Event is a message of Watch. The fields that its Type does not use are empty.
type Event struct {
	Type EventType
	// Entry is the new entry of an EventRegister or EventRefresh, or the last known entry of an EventRemove. Its Key
	// identifies it in later events. [Listing] describes its fields. Do not modify it.
	Entry *model.Entry
	// Reason is the cause of an EventRemove: Removed, Expired, Purged or Unmatched. An entry that an invalid message
	// has replaced counts as Purged.
	Reason Reason
	// At is the time of an event with an Entry: when NATS received its message, or else when it was noticed.
	At time.Time
	// StreamID identifies the stream in an EventSynced; see [Listing].
	StreamID string
	// Err is the cause of an EventInterrupted. It wraps ErrUnavailable.
	Err error
}

// Watch follows the entries that match a filter, directly in NATS. It needs no muster server, and only reads, as Lookup
// does. It calls each with an EventRegister for every existing entry, then with an EventSynced, and then with every
// change. The calls come one at a time from the caller's goroutine, and nothing is read while one runs.
//
// If NATS is unreachable, even at the start, Watch sends EventInterrupted and tries again after pauses of up to 5 s.
// Afterwards it sends only what has changed meanwhile, and another EventSynced. The stream keeps only the last message
// of an entry, so intermediate versions can be skipped. If an entry disappears without a marker, as after a purge,
// Watch notices that at its next comparison with the stream; StreamOptions.CheckEvery sets their interval.
//
// Watch always returns an error:
//
//   - that of ctx when it ends, or the first one that each returns
//   - a [model.Error] with the code INVALID if the filter is invalid
//   - an error in place of the first EventSynced if NATS is older than 2.11
//   - ErrNoStream if the stream does not exist or is deleted
//   - ErrRecreated if a new stream has replaced it
//
// The last two come without any EventRemove, because a lost stream says nothing about the services. To go on, call
// Watch again, and replace your entries at its EventSynced. A new stream is empty until its publishers have filled it.
func Watch(ctx context.Context, stream *Stream, filter model.RegistrationFilter, each func(Event) error) error {
	w := &watcher{filter: filter, each: func(event Event) error {
		if version := stream.conn.serverVersion(); event.Type == EventSynced && isTooOldToWatch(version) {
			return fmt.Errorf("the NATS server has the version %s, with which a watch can miss changes: "+
				"use NATS 2.11 or later", version)
		}
		return each(event)
	}}
	return w.run(ctx, stream)
}

// isTooOldToWatch reports whether a version of NATS is below 2.11. Those versions send no marker when an entry expires,
// and 2.9 drops most changes of a burst. The version is empty while the connection is down.
func isTooOldToWatch(version string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return false
	}
	return major < 2 || (major == 2 && minor < 11)
}

// watcher is the Follower that turns the reports of a Mirror into the events of Watch.
type watcher struct {
	filter model.RegistrationFilter
	each   func(Event) error

	mirror   *Mirror
	entries  map[string]*model.Entry // that were registered and not removed, by subject
	expired  map[string]*model.Entry // that may still be withdrawn, by subject; empty without ReportRefreshes
	streamID string                  // of the stream that the first event came from
	stop     context.CancelFunc      // ends the mirror
	err      error                   // why the watch ends; nil: it goes on
}

func (w *watcher) run(ctx context.Context, stream *Stream) error {
	if err := w.filter.Normalise(); err != nil {
		return err
	}
	w.entries, w.expired = map[string]*model.Entry{}, map[string]*model.Entry{}
	// A limit would make the result partial without an error.
	options := MirrorOptions{CheckEvery: stream.opts.CheckEvery, MaxEntries: math.MaxInt, Logger: stream.log}
	w.mirror = NewMirror(stream, w, options)
	if w.filter.Cluster+w.filter.Protocol+w.filter.Service != "" {
		// NATS cannot filter by address, because other publishers may spell an IPv6 address differently.
		w.mirror.subjects = Filter(w.filter.Cluster, w.filter.Protocol, w.filter.Service, "")
	}
	ctx, w.stop = context.WithCancel(ctx)
	defer w.stop()
	stream.conn.awaitFirstAttempt(ctx)
	err := w.mirror.Run(ctx)
	return cmp.Or(w.err, err)
}

// Put sends the event for a message. A refresh has one only if the options ask for it.
func (w *watcher) Put(m Message) {
	if !w.filter.Matches(m.Entry) {
		w.Gone(Departure{Subject: m.Subject, Reason: Unmatched, At: m.At})
		return
	}
	known := w.entries[m.Subject]
	entry := &model.Entry{
		Key:          model.ForeignEntryKey(m.Subject),
		Registration: *m.Entry,
		Origin:       m.Origin,
		Subject:      m.Subject,
		Owners:       []string{},
		Status:       model.EntryRegistered,
		RegisteredAt: m.At.UTC(),
	}
	w.entries[m.Subject] = entry
	delete(w.expired, m.Subject)
	isRefresh := known != nil && known.Origin == m.Origin && reflect.DeepEqual(&known.Registration, m.Entry)
	switch {
	case !isRefresh:
		w.send(Event{Type: EventRegister, Entry: entry, At: entry.RegisteredAt})
	case w.mirror.stream.opts.ReportRefreshes:
		w.send(Event{Type: EventRefresh, Entry: entry, At: entry.RegisteredAt})
	}
}

// Gone sends the event for an entry that has left, if it has matched the filter.
func (w *watcher) Gone(d Departure) {
	if known := w.entries[d.Subject]; known != nil {
		delete(w.entries, d.Subject)
		if d.Reason == Expired && known.Origin != "" && w.mirror.stream.opts.ReportRefreshes {
			w.expired[d.Subject] = known
		}
		w.send(Event{Type: EventRemove, Entry: known, Reason: d.Reason, At: d.At.UTC()})
	}
}

// Withdrawn sends the event for the removal of an entry that has expired.
func (w *watcher) Withdrawn(marker Message) {
	if known := w.expired[marker.Subject]; known != nil {
		delete(w.expired, marker.Subject)
		w.send(Event{Type: EventWithdraw, Entry: known, Reason: Removed, At: marker.At.UTC()})
	}
}

// Synced sends EventSynced.
func (w *watcher) Synced() { w.send(Event{Type: EventSynced, StreamID: w.mirror.streamID}) }

// Lost ends the watch if the stream is gone, and otherwise reports the interruption.
func (w *watcher) Lost(err error) {
	stream := w.mirror.stream
	denied, isDenied := errors.AsType[*denial](err)
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		w.end(fmt.Errorf("%w: NATS has no stream %s", ErrNoStream, stream.opts.Name))
		return
	case errors.Is(err, ErrRecreated):
		w.end(err)
		return
	case isDenied:
		err = fmt.Errorf("%w: %s", ErrUnavailable, denied.explainToReader(stream))
	case !errors.Is(err, ErrUnavailable):
		err = fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	w.send(Event{Type: EventInterrupted, Err: err})
	if w.err == nil {
		stream.conn.renew() // nobody calls Ensure, which does this for a publisher
	}
}

// send delivers an event, unless the watch has ended or the event comes from another stream than the earlier ones.
func (w *watcher) send(event Event) {
	if w.streamID == "" {
		w.streamID = w.mirror.streamID
	}
	if w.streamID != w.mirror.streamID {
		w.end(ErrRecreated)
	}
	if w.err != nil {
		return
	}
	if err := w.each(event); err != nil {
		w.end(err)
	}
}

func (w *watcher) end(err error) {
	w.err = cmp.Or(w.err, err)
	w.stop()
}

// listing returns the present entries. A Mirror gives NATS some time to expire an entry with a marker, but a lookup
// needs no marker, and so leaves out an entry as soon as its time to live is over.
func (w *watcher) listing() *Listing {
	now := w.mirror.opened
	entries := slices.SortedFunc(maps.Values(w.entries), model.CompareEntries)
	entries = slices.DeleteFunc(entries, func(entry *model.Entry) bool {
		return w.mirror.known[entry.Subject].isOverdue(now.Add(expiryGrace))
	})
	return &Listing{Entries: model.DistinctEntries(entries), StreamID: w.mirror.streamID}
}

package render

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// Source provides the registered entries. *client.Client implements it.
type Source interface {
	Registrations(ctx context.Context, f model.RegistrationFilter, preferred bool) (*client.Entries, error)
	WatchRegistrations(ctx context.Context, f *model.RegistrationFilter, o client.WatchOptions, each func(client.Event) error) error
}

// feed tracks the registered entries from a watch.
type feed struct {
	stream  StreamSource  // the source, if it reads the stream; nil: it is a server
	changed chan struct{} // has one element if entries changed since the last receive

	mu       sync.Mutex
	epoch    string                  // of entries
	revision int64                   // of the latest event
	entries  map[string]*model.Entry // complete state by key
	coming   map[string]*model.Entry // state that is still being received; nil: none
	expired  *expiredEntries         // stays empty unless the source reads the stream
	lost     error                   // why the watch is not connected; nil: it is, or makes its first attempt
}

func newFeed(source Source, log *slog.Logger) *feed {
	stream, _ := source.(StreamSource)
	return &feed{
		stream:  stream,
		changed: make(chan struct{}, 1),
		coming:  map[string]*model.Entry{},
		expired: newExpiredEntries(log),
	}
}

// take applies an event. A new state replaces the old one when it is complete.
func (f *feed) take(e client.Event) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stream != nil && e.Registration != nil {
		f.trackExpiry(e)
	}
	cursor, _ := model.ParseCursor(e.Cursor) // without an epoch, the guard is strict
	f.revision = cursor.Revision
	switch {
	case e.Type == client.EventRestart:
		f.coming = map[string]*model.Entry{}
	case e.Type == model.EventSynced && f.coming != nil:
		f.entries, f.coming = f.coming, nil
		f.epoch = cursor.Epoch
		if f.stream != nil {
			f.epoch = epochOf(f.stream)
		}
		f.tell()
	case e.Registration == nil, e.Type == model.EventProgress: // changes no entry
	case f.coming != nil:
		f.apply(f.coming, e)
	default:
		f.apply(f.entries, e)
		f.tell()
	}
	return nil
}

// trackExpiry passes an event of the stream to the expired entries. Other publishers than muster have no origin. They
// may rely on expiry to remove an entry, so their entries are not kept.
func (f *feed) trackExpiry(e client.Event) {
	entry := e.Registration
	if e.Left {
		if e.Reason == reasonExpired && entry.Origin != "" {
			f.expired.keep(entryOf(entry), e.At)
		} else if f.expired.withdraw(entry.Key) && f.coming == nil {
			f.tell()
		}
		return
	}
	hasReturned := f.expired.notePublication(entry.Key, entry.Origin, e.At)
	if hasReturned && f.coming == nil {
		f.tell()
	}
}

func (f *feed) apply(to map[string]*model.Entry, e client.Event) {
	if e.Left {
		delete(to, e.Registration.Key)
		return
	}
	to[e.Registration.Key] = entryOf(e.Registration)
}

func (f *feed) tell() {
	select {
	case f.changed <- struct{}{}:
	default: // the element that is already there covers this change
	}
}

// noteConnection records why the watch has lost its connection, or with nil that it is connected.
func (f *feed) noteConnection(lost error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lost = lost
	if lost == nil && f.coming == nil && len(f.expired.byKey) > 0 {
		f.tell() // some may have become overdue
	}
}

// whyIncomplete returns why no complete state has arrived yet, or "" if one has.
func (f *feed) whyIncomplete() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.entries != nil {
		return ""
	}
	progress := fmt.Sprintf("the feed has not been read completely (entries so far: %d)", len(f.coming))
	if f.lost != nil {
		return progress + "; the last attempt failed: " + f.lost.Error()
	}
	return progress + "; the connection may be slow"
}

// isCurrent reports whether the entries follow the feed. Otherwise an expired entry may have been published again
// unnoticed, so none is dropped.
func (f *feed) isCurrent() bool { return f.lost == nil && f.coming == nil }

// nextDrop returns a channel that fires when answer will drop an expired entry, or nil.
func (f *feed) nextDrop() <-chan time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isCurrent() {
		return nil
	}
	return f.expired.nextDrop()
}

// answer returns the current entries, and the expired ones that are still kept.
func (f *feed) answer() *Answer {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isCurrent() {
		f.expired.dropOverdue()
	}
	f.expired.dropReplaced(f.entries)
	all := maps.Clone(f.entries)
	for key, kept := range f.expired.byKey {
		all[key] = kept.Entry
	}
	entries := slices.SortedFunc(maps.Values(all), model.CompareEntries)
	return &Answer{
		Entries:    model.DistinctEntries(entries),
		epoch:      f.epoch,
		revision:   f.revision,
		hasExpired: len(f.expired.byKey) > 0,
	}
}

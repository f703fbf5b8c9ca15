package alerts

import (
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// record has the last message to the targets about a problem. It outlives the all-clear by flapWindow.
type record struct {
	ID       string            `json:"id"`
	Code     string            `json:"code,omitempty"`
	Severity model.Severity    `json:"severity"`
	Summary  string            `json:"summary"`
	Since    time.Time         `json:"since"`
	Told     map[string]notice `json:"told"`             // by the target's uid
	Covers   []string          `json:"covers,omitempty"` // the keys of the problems that follow from it
	Flapping bool              `json:"flapping,omitempty"`
	Closed   bool              `json:"closed,omitempty"`
	// Labels are those of the subject at the last message, which the all-clear repeats even if the subject is gone.
	Labels model.Map `json:"labels,omitempty"`
	// Recovered reports that a service had no problem when it was last seen. It is stored because a removed service
	// has no health, and its all-clear may be sent after a restart of the server.
	Recovered bool `json:"recovered,omitempty"`
}

// notice is the last message about a problem to one target.
type notice struct {
	Alert    string         `json:"alert"`
	Severity model.Severity `json:"severity"`
	At       time.Time      `json:"at"`
	// Occurrence is that of the finding.
	Occurrence int `json:"occurrence,omitempty"`
	// Subject and Summary are those of the message, if that has left out a cause in another project.
	Subject string `json:"subject,omitempty"`
	Summary string `json:"summary,omitempty"`
}

func (r *record) isOpen() bool { return r != nil && !r.Closed }

// awaitsAllClear reports whether a target was told about the open alert.
func (r *record) awaitsAllClear(t *target) bool { return r.isOpen() && r.Told[t.UID].Alert == r.ID }

// queued is a message that not all recipients of its target have accepted.
type queued struct {
	notify.Message
	Reached   []string  `json:"reached,omitempty"`  // the ids of the links that have, or that no longer need it
	ReachedAt time.Time `json:"reachedAt,omitzero"` // when the first one did
}

// ledger has the records, and the changes that are not committed yet. It runs ahead of the database, so that the
// failure of the database can be sent too. Its values are replaced, never changed.
type ledger struct {
	records  map[string]*record
	changed  map[string]*record // nil: to be deleted
	unsaved  map[string]*queued // nil: delivered, and to be deleted
	sequence int64              // of the newest message
}

func loadLedger(v View) *ledger {
	l := &ledger{records: maps.Collect(records.From(v, ""))}
	l.markSaved()
	for key := range messages.From(v, "") {
		_, digits, _ := strings.Cut(key, "/")
		number, _ := strconv.ParseInt(digits, 10, 64)
		l.sequence = max(l.sequence, number)
	}
	return l
}

func (l *ledger) putRecord(key string, r *record) {
	if !reflect.DeepEqual(l.records[key], r) {
		l.records[key] = r
		l.changed[key] = r
	}
}

func (l *ledger) deleteRecord(key string) {
	delete(l.records, key)
	l.changed[key] = nil
}

func (l *ledger) queueMessage(t *target, m notify.Message) {
	l.sequence++
	m.ID = newID()
	l.unsaved[fmt.Sprintf("%s/%012d", t.UID, l.sequence)] = &queued{Message: withoutOlderOutput(m)}
}

func (l *ledger) isDirty() bool { return len(l.changed)+len(l.unsaved) > 0 }

func (l *ledger) markSaved() {
	l.changed = map[string]*record{}
	l.unsaved = map[string]*queued{}
}

// changes returns the mutation that saves the ledger. Repeating it is harmless.
func (l *ledger) changes() state.Mutation {
	changed := maps.Clone(l.changed)
	unsaved := maps.Clone(l.unsaved)
	return func(v View, w *Writes) error {
		for key, r := range changed {
			if r == nil {
				records.Delete(v, w, key, "it is no longer needed")
			} else if err := records.Put(w, key, r, nil, r.Summary); err != nil {
				return err
			}
		}
		for _, t := range allTargets(v) {
			for _, key := range keysOf(unsaved, t) {
				if m := unsaved[key]; m == nil {
					messages.Delete(v, w, key, "delivered to "+t.Name)
				} else if err := messages.Put(w, key, m, nil, "for "+t.Name+": "+m.Summary); err != nil {
					return err
				}
			}
		}
		return nil
	}
}

func keysOf(all map[string]*queued, t *target) []string {
	return slices.Sorted(state.Where(maps.Keys(all), t.ownsMessage))
}

// queue walks the undelivered messages for a target, oldest first.
func (l *ledger) queue(v View, t *target, withUnsaved bool) iter.Seq2[string, *queued] {
	return func(yield func(string, *queued) bool) {
		for key := range storedKeys(v, t) {
			m, changed := l.unsaved[key]
			if !changed {
				m = messages.Get(v, key)
			}
			if m != nil && !yield(key, m) {
				return
			}
		}
		for _, key := range keysOf(l.unsaved, t) {
			if m := l.unsaved[key]; withUnsaved && m != nil && messages.Row(v, key) == nil && !yield(key, m) {
				return
			}
		}
	}
}

// storedKeys walks the keys of the committed messages for a target, oldest first.
func storedKeys(v View, t *target) iter.Seq[string] {
	return func(yield func(string) bool) {
		for key := range messages.Under(v, t.UID) {
			if !yield(key) {
				return
			}
		}
	}
}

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
	"github.com/muster-cloud/muster/registry/internal/state"
)

// record has the last message to the targets about a subject. It outlives the all-clear by flapWindow.
type record struct {
	ID       string            `json:"id"`
	Severity model.Severity    `json:"severity"`
	Summary  string            `json:"summary"`
	Since    time.Time         `json:"since"`
	Told     map[string]notice `json:"told"`             // by the target's uid
	Covers   []string          `json:"covers,omitempty"` // the subjects of the problems that follow from it
	Flapping bool              `json:"flapping,omitempty"`
	Closed   bool              `json:"closed,omitempty"`
}

// notice is the last message about a problem to one target.
type notice struct {
	Alert    string         `json:"alert"`
	Severity model.Severity `json:"severity"`
	At       time.Time      `json:"at"`
}

func (r *record) isOpen() bool { return r != nil && !r.Closed }

// awaitsAllClear reports whether a target was told about the open alert.
func (r *record) awaitsAllClear(t *target) bool { return r.isOpen() && r.Told[t.UID].Alert == r.ID }

// ledger has the records, and the changes that are not committed yet. It runs ahead of the database, so that the
// failure of the database can be sent too. Its values are replaced, never changed.
type ledger struct {
	records  map[string]*record
	changed  map[string]*record         // nil: to be deleted
	unsaved  map[string]*notify.Message // nil: delivered, and to be deleted
	sequence int64                      // of the newest message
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

func (l *ledger) putRecord(subject string, r *record) {
	if !reflect.DeepEqual(l.records[subject], r) {
		l.records[subject] = r
		l.changed[subject] = r
	}
}

func (l *ledger) deleteRecord(subject string) {
	delete(l.records, subject)
	l.changed[subject] = nil
}

func (l *ledger) queueMessage(t *target, m notify.Message) {
	l.sequence++
	m.ID = newID()
	l.unsaved[fmt.Sprintf("%s/%012d", t.UID, l.sequence)] = &m
}

func (l *ledger) isDirty() bool { return len(l.changed)+len(l.unsaved) > 0 }

func (l *ledger) markSaved() {
	l.changed = map[string]*record{}
	l.unsaved = map[string]*notify.Message{}
}

// changes returns the mutation that saves the ledger. Repeating it is harmless.
func (l *ledger) changes() state.Mutation {
	changed := maps.Clone(l.changed)
	unsaved := maps.Clone(l.unsaved)
	return func(v View, w *Writes) error {
		for subject, r := range changed {
			if r == nil {
				records.Delete(v, w, subject, "it is no longer needed")
			} else if err := records.Put(w, subject, r, nil, r.Summary); err != nil {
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

func keysOf(all map[string]*notify.Message, t *target) []string {
	return slices.Sorted(state.Where(maps.Keys(all), t.ownsMessage))
}

// queue walks the undelivered messages for a target, oldest first.
func (l *ledger) queue(v View, t *target, withUnsaved bool) iter.Seq2[string, *notify.Message] {
	return func(yield func(string, *notify.Message) bool) {
		for key := range storedKeys(v, t) {
			if _, changed := l.unsaved[key]; !changed && !yield(key, messages.Get(v, key)) {
				return
			}
		}
		for _, key := range keysOf(l.unsaved, t) {
			if m := l.unsaved[key]; withUnsaved && m != nil && !yield(key, m) {
				return
			}
		}
	}
}

// storedKeys walks the keys of the committed messages for a target, oldest first.
func storedKeys(v View, t *target) iter.Seq[string] {
	return func(yield func(string) bool) {
		for key := range messages.From(v, t.UID) {
			if !t.ownsMessage(key) || !yield(key) {
				return
			}
		}
	}
}

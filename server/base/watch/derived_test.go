package watch_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

// echo derives two events from each change, and counts how often it is asked.
type echo struct{ asked int }

func (*echo) HasConsequences(*model.Change) bool { return true }

func (e *echo) Consequences(*model.Change) []watch.Consequence {
	e.asked++
	return []watch.Consequence{{Change: &model.Change{}}, {Change: &model.Change{}, Left: true}}
}

// Ten followers of one scan get the same derived events, which are computed only once for each change.
func TestScan_DerivesEachChangeOnceForAll(t *testing.T) {
	for name, options := range map[string]watch.Options{"from the ring": {}, "from the log": {RingSize: 1}} {
		t.Run(name, func(t *testing.T) {
			m, deriver := &memory{}, &echo{}
			h := newHub(m, options)
			h.Publish(m.write(t, 3))
			scan := h.Scan(watch.Spec{Match: all, Deriver: deriver})
			serials := map[int64]bool{}
			for range 10 {
				f, err := scan.Follow(t.Context(), watch.Request{Since: cursorAt(1)})
				if err != nil {
					t.Fatal(err)
				}
				items := drain(t, f)
				if got, want := short(items), " 1 1! 2 2 2! 3 3 3! S3"; got != want {
					t.Fatalf("got  %s\nwant %s", got, want)
				}
				for _, item := range items {
					if item.Source == watch.FromMemory {
						serials[item.Serial] = true
					}
				}
			}
			if deriver.asked != 3 {
				t.Errorf("the consequences of 3 changes were computed %d times", deriver.asked)
			}
			if len(serials) != 6 || serials[0] {
				t.Errorf("serial numbers of 6 derived events: %v", serials)
			}
		})
	}
}

// Two scans of the same change each ask their own deriver.
func TestScan_SharesNoConsequencesWithAnotherScan(t *testing.T) {
	m := &memory{}
	h := newHub(m, watch.Options{})
	h.Publish(m.write(t, 1))
	for range 2 {
		deriver := &echo{}
		f, err := h.Scan(watch.Spec{Match: all, Deriver: deriver}).Follow(t.Context(), watch.Request{Since: cursorAt(0)})
		if err != nil {
			t.Fatal(err)
		}
		drain(t, f)
		if deriver.asked != 1 {
			t.Errorf("a scan asked its own deriver %d times, want once", deriver.asked)
		}
	}
}

// An object that is read from the log has a cache for its parsed value, so that followers don't each parse it.
func TestHub_ObjectsFromTheLogKeepTheirParsedValue(t *testing.T) {
	m := &memory{}
	h := newHub(m, watch.Options{RingSize: 1})
	written := m.write(t, 2)
	m.rows[0].Kind, m.rows[0].Object = model.KindProblem, "{}"
	h.Publish(written)
	changes, source, err := h.After(t.Context(), 0, 1)
	if err != nil || source != watch.FromLog {
		t.Fatalf("source %q, error %v", source, err)
	}
	if changes[0].Stored.Decoded == nil {
		t.Error("the object has no place for its parsed value, so each follower would parse it again")
	}
}

package watch_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
)

// labelByObject gives each change the labels env=prod and object=ID.
func labelByObject(change *model.Change) ([]model.Map, bool) {
	return []model.Map{{"env": "prod", "object": change.ObjectID}}, false
}

// specOfObject selects the changes of one object by the labels of labelByObject.
func specOfObject(id string) watch.Spec {
	return watch.Spec{
		Labels: model.Map{"env": "prod", "object": id},
		Match:  func(change *model.Change) (bool, bool) { return change.ObjectID == id, false },
	}
}

// A follower that reads only when it is woken gets each of its changes once, although the dispatcher passes over the
// others. That holds while the ring turns over, changes go unannounced, the log is compacted and the follower resumes.
func TestDispatcher_NoGapNoDuplicate(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		log := &memory{}
		hub := newHub(log, watch.Options{RingSize: rapid.IntRange(1, 40).Draw(r, "ring")})
		hub.SetLabeler(labelByObject)
		dispatcher := hub.NewDispatcher()
		dispatcher.Scan(watch.Spec{Labels: model.Map{"env": "prod"}, Match: all}, func() {}) // makes env=prod common
		isWoken := true
		scan := dispatcher.Scan(specOfObject("n1"), func() { isWoken = true })
		cursor := cursorAt(0)
		follower, err := scan.Follow(t.Context(), watch.Request{Since: cursor})
		if err != nil {
			r.Fatal(err)
		}
		var got []int64
		readOne := func() {
			item, err := follower.Next(time.Now())
			switch {
			case errors.Is(err, watch.ErrBehind):
				err = follower.Load(t.Context())
			case item.Type == "":
				isWoken = false
			case item.Type == model.EventChange:
				got = append(got, item.Change.Revision)
				cursor = item.Event(time.Now()).Resume
			}
			if err != nil {
				r.Fatal(err)
			}
		}
		r.Repeat(map[string]func(*rapid.T){
			"write":    func(r *rapid.T) { hub.Publish(log.write(t, rapid.IntRange(1, 12).Draw(r, "count"))) },
			"unsaid":   func(*rapid.T) { log.write(t, 1) },
			"dispatch": func(*rapid.T) { dispatcher.Dispatch() },
			"read":     func(*rapid.T) { readOne() },
			"compact": func(*rapid.T) {
				if cursor.Revision > 0 {
					hub.SetFloor(log.compact(cursor.Revision))
				}
			},
			"resume": func(*rapid.T) {
				if follower, err = scan.Follow(t.Context(), watch.Request{Since: cursor}); err != nil {
					r.Fatal(err)
				}
				isWoken = true
			},
		})
		hub.Publish(log.write(t, 1))
		dispatcher.Dispatch()
		for isWoken {
			readOne()
		}

		var want []int64
		for _, row := range log.rows {
			if row.ObjectID == "n1" {
				want = append(want, row.Revision)
			}
		}
		if !slices.Equal(got, want) {
			r.Fatalf("got the revisions %v, want %v", got, want)
		}
	})
}

// A follower whose labels no change bears on keeps up without reading anything, also when the log is compacted up to
// its head.
func TestDispatcher_AnIdleFollowerOutlastsCompaction(t *testing.T) {
	log := &memory{}
	hub := newHub(log, watch.Options{RingSize: 16})
	hub.SetLabeler(labelByObject)
	dispatcher := hub.NewDispatcher()
	spec := watch.Spec{Labels: model.Map{"object": "other"}, Match: specOfObject("other").Match}
	follower, err := dispatcher.Scan(spec, func() { t.Error("the follower was woken") }).Follow(t.Context(), watch.Request{})
	if err != nil {
		t.Fatal(err)
	}
	drain(t, follower)
	for range 100 {
		hub.Publish(log.write(t, 1))
		dispatcher.Dispatch()
	}
	hub.SetFloor(log.compact(100))

	item, err := follower.Next(follower.Due())

	if got, want := fmt.Sprint(item.Type, " ", item.Position.Revision, " ", err), "PROGRESS 100 <nil>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if reads := hub.Stats().LogReads; reads != 0 {
		t.Errorf("the log was read %d times, want 0", reads)
	}
}

// One commit changes all objects, and is larger than the ring. Each scan evaluates only the changes with its labels, and
// its follower gets them without reading the log.
func TestDispatcher_ALargeCommitCostsAScanOnlyItsOwnPart(t *testing.T) {
	const objects, changesEach = 5, 12
	log := &memory{}
	hub := newHub(log, watch.Options{RingSize: 16})
	hub.SetLabeler(labelByObject)
	dispatcher := hub.NewDispatcher()
	evaluations := 0
	var followers []*watch.Follower
	for k := range objects {
		id := fmt.Sprint("n", k)
		spec := watch.Spec{Labels: model.Map{"object": id}, Match: func(change *model.Change) (bool, bool) {
			evaluations++
			return change.ObjectID == id, false
		}}
		follower, err := dispatcher.Scan(spec, func() {}).Follow(t.Context(), watch.Request{})
		if err != nil {
			t.Fatal(err)
		}
		drain(t, follower)
		followers = append(followers, follower)
	}
	dispatcher.Dispatch()

	hub.Publish(log.write(t, objects*changesEach))
	dispatcher.Dispatch()

	for k, follower := range followers {
		if items := drain(t, follower); len(items) != changesEach {
			t.Errorf("the follower of n%d got %s, want %d changes", k, short(items), changesEach)
		}
	}
	if evaluations != objects*changesEach {
		t.Errorf("%d changes were evaluated %d times, want once each", objects*changesEach, evaluations)
	}
	if reads := hub.Stats().LogReads; reads != 0 {
		t.Errorf("the log was read %d times, want 0", reads)
	}
}

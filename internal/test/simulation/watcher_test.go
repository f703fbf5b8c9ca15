package simulation_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
)

// watcher follows the instances, or a part of them, and resumes where it was
// whatever ends the stream.
type watcher struct {
	c      *cluster
	name   string
	random *random
	lazy   bool
	filter *model.InstanceFilter

	cursor  *model.Cursor
	synced  bool
	objects map[string]string // JSON by id
	// What came to be delivered, for the record.
	events, resumed, listed, compacted int
}

func (c *cluster) newWatcher(k int) *watcher {
	name := fmt.Sprintf("watcher-%d", k)
	w := &watcher{c: c, name: name, random: newRandom(c.seed, name), objects: map[string]string{}}
	w.lazy = w.random.chance(0.4)
	switch w.random.below(3) {
	case 0:
		w.filter = &model.InstanceFilter{Status: []model.InstanceStatus{model.Running, model.Provisioning}}
	case 1:
		size := model.Nano
		w.filter = &model.InstanceFilter{Type: &size}
	}
	return w
}

var errDropped = errors.New("the connection dropped")

func (w *watcher) watch(ctx context.Context) {
	for ctx.Err() == nil {
		if l := w.c.serverRun.Load(); l != nil {
			w.stream(ctx, l)
		}
		sleep(ctx, w.random.span(0, pick(w.random, []time.Duration{time.Second, 10 * time.Second, 5 * time.Minute})))
	}
}

// stream follows one server until that or the connection ends.
func (w *watcher) stream(ctx context.Context, l *serverRun) {
	sctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.ctx, cancel)()
	spec, err := specOf(sctx, l.Registry, w.filter)
	if err != nil {
		w.c.fault("%s: %v", w.name, err)
		return
	}
	request := watch.Request{Since: w.cursor, Initial: true}
	if w.cursor == nil {
		w.listed++
		clear(w.objects)
	} else {
		w.resumed++
	}
	w.synced = false
	take := func(e *model.Event) error {
		if w.c.changeLog.read(l); w.c.changeLog.head() < e.Revision {
			if l.ctx.Err() == nil {
				w.c.fault("%s: got revision %d, and the log ends at %d", w.name, e.Revision, w.c.changeLog.head())
			}
			return errDropped
		}
		return w.take(sctx, e)
	}
	follower, err := l.hub.Scan(spec).Follow(sctx, request)
	if err == nil {
		err = follower.Run(sctx, take)
	}
	switch {
	case model.CodeOf(err) == model.Compacted:
		w.verifyCompacted(l, err)
		w.cursor = nil
		w.compacted++
	case sctx.Err() != nil || errors.Is(err, errDropped), model.CodeOf(err) == model.Unavailable:
	default:
		w.c.fault("%s: the stream ended with %v", w.name, err)
	}
}

// specOf is what the registry's own subscription asks the hub for.
func specOf(ctx context.Context, r *registry.Registry, f *model.InstanceFilter) (watch.Spec, error) {
	stream := watch.NewStream()
	if _, err := r.Subscriptions.WatchInstances(watch.WithStream(ctx, stream), f, watch.Request{}); err != nil {
		return watch.Spec{}, err
	}
	spec, _ := stream.Spec()
	return spec, nil
}

// verifyCompacted checks that a cursor was refused because it has fallen off the log.
func (w *watcher) verifyCompacted(l *serverRun, err error) {
	if floor := l.hub.Oldest().Revision; w.cursor == nil || w.cursor.Revision >= floor {
		w.c.fault("%s: told %v at %v with the log's floor at %d", w.name, err, w.cursor, floor)
	}
}

// take takes an event.
func (w *watcher) take(ctx context.Context, e *model.Event) error {
	w.events++
	switch e.Type {
	case model.EventPresent:
		if !isOfTestRestore(e.Instance) {
			w.objects[e.ObjectID] = encoded(e.Instance)
		}
		if w.cursor != nil || e.Resume != nil {
			w.c.fault("%s: PRESENT after it had a place", w.name)
		}
	case model.EventSynced:
		if w.synced {
			w.c.fault("%s: SYNCED again", w.name)
		}
		w.synced = true
		w.skip(e)
		w.verifyState(e.Revision)
	case model.EventProgress:
		w.skip(e)
	case model.EventChange:
		if isOfTestRestore(e.Instance) {
			w.skip(e)
		} else {
			w.change(e)
		}
	}
	if e.Resume != nil {
		w.cursor = e.Resume
	}
	if w.lazy && w.random.chance(0.2) {
		sleep(ctx, w.random.span(0, 30*time.Second))
	}
	if w.random.chance(0.02) {
		return errDropped
	}
	return nil
}

// skip checks that nothing lies between the last place and this one.
func (w *watcher) skip(e *model.Event) {
	if w.cursor == nil {
		return
	}
	if due := w.due(); due != nil && due.Revision <= e.Revision {
		w.c.fault("%s: %s at %d, and revision %d was never delivered", w.name, e.Type, e.Revision, due.Revision)
	}
}

// change checks that this is the next one.
func (w *watcher) change(e *model.Event) {
	due := w.due()
	if due == nil || due.Revision != e.Revision || due.Batch != e.Batch || due.Object != encoded(e.Instance) {
		w.c.fault("%s: got %d after %v, due is %+v", w.name, e.Revision, w.cursor, due)
	}
	if w.objects[e.ObjectID] = encoded(e.Instance); e.Left || e.Deleted {
		delete(w.objects, e.ObjectID)
	}
}

// due is the first row of the log after the watcher's place that is for it.
func (w *watcher) due() *model.Change {
	for _, row := range w.c.changeLog.since(w.cursor.Revision) {
		if row.Kind != model.KindInstance {
			continue
		}
		if w.wants(row.Instance) && !row.Deleted {
			return row
		}
		if row.PreviousRevision > 0 && w.wants(w.c.changeLog.since(row.PreviousRevision - 1)[0].Instance) {
			return row
		}
	}
	return nil
}

func (w *watcher) wants(i *model.Instance) bool { return w.filter.Matches(i) && !isOfTestRestore(i) }

// isOfTestRestore reports whether lists hide an instance for as long as its job has a record. The log does not say when.
func isOfTestRestore(i *model.Instance) bool {
	return i != nil && strings.HasPrefix(i.AppPath, "muster-")
}

// verifyState checks that what was delivered makes up the state at a revision.
func (w *watcher) verifyState(revision int64) {
	want := map[string]string{}
	for id, text := range w.c.changeLog.objects(revision) {
		var i model.Instance
		if err := json.Unmarshal([]byte(text), &i); err == nil && i.ID != "" && string(i.ID) == id && w.wants(&i) && isInstance(id) {
			want[id] = text
		}
	}
	if !maps.Equal(want, w.objects) {
		w.c.fault("%s: at revision %d it has\n%v\nand the log says\n%v", w.name, revision, w.objects, want)
	}
}

func isInstance(id string) bool { _, ok := model.InstanceID(id).Number(); return ok }

func encoded(object any) string {
	b, err := json.Marshal(object)
	if err != nil {
		panic(err)
	}
	return string(b)
}

func TestWatcher_SeesAResizedInstanceLeaveItsType(t *testing.T) {
	withVolumeCluster(t, 1, 1, func(d *volumeCluster) {
		pass(10 * time.Second)
		in := model.LaunchInstanceInput{Type: model.Nano, Image: "v0", Queue: true, NodeSelector: model.Map{"zone": "none"}}
		i, _, err := d.server().Fleet.LaunchInstance(d.ctx, in)
		must(err)
		i, _, err = d.server().Fleet.UpdateInstance(d.ctx, model.UpdateInstanceInput{ID: i.ID, Type: model.Micro})
		must(err)
		spec, err := specOf(d.ctx, d.server().Registry, &model.InstanceFilter{Type: new(model.Nano)})
		must(err)
		d.changeLog.read(d.server())
		if isDelivered, hasLeft := spec.Match(d.changeLog.since(i.Revision - 1)[0]); !isDelivered || !hasLeft {
			d.fault("a watcher of the previous type keeps %s", i.ID)
		}
	})
}

package registry_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/watch"
)

// healthMirror has the statuses that a watcher knows, by id.
type healthMirror map[string]string

func (m healthMirror) applyEvents(events []*model.Event) healthMirror {
	for _, e := range events {
		switch {
		case e.Problem() != nil, e.Kind == model.KindCluster:
		case e.Left:
			delete(m, e.ObjectID)
		default:
			m[e.ObjectID] = e.Status
		}
	}
	return m
}

func TestWatchHealth_AMirrorEqualsThePresentState(t *testing.T) {
	t.Parallel()
	for name, filter := range map[string]*model.HealthFilter{
		"all":       {All: true},
		"a project": {Project: new("shop")},
		"no filter": nil,
	} {
		t.Run(name, func(t *testing.T) {
			inUndoShop(t, func(t *testing.T, s *undoShop) {
				mirror := healthMirror{}
				changes := s.follow(t, ctx, filter, watch.Request{Initial: true})
				compareAfter := func(step string) {
					s.pass(time.Minute)
					mirror.applyEvents(changes())
					present := healthMirror{}.applyEvents(s.follow(t, ctx, filter, watch.Request{Initial: true})())
					same(t, "the objects after "+step, slices.Sorted(maps.Keys(present)), slices.Sorted(maps.Keys(mirror)))
					if filter != nil {
						same(t, "the statuses after "+step, present, mirror)
					}
				}
				s.apply(threeTiers("rename", "broken"))
				compareAfter("a bad update")
				s.undo(0)
				compareAfter("its undo")
				s.acts["db"] = "crash"
				compareAfter("a crash")
				s.acts["db"] = "fail"
				compareAfter("the last restart")
				s.must(s.Versions().Remove(ctx, model.RemoveProjectInput{Name: "shop"}))
				compareAfter("the removal")
			})
		})
	}
}

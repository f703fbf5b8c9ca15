package rollout_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/muster-cloud/muster/server/platform/apps/rollout"
)

// world carries out steps, and lets replicas advance in any order.
type world struct {
	*rapid.T
	rollout.App
	bad     map[int]bool // releases whose replicas fail
	latest  int
	created int
	room    int // for replicas, including those that are ending
}

func (w *world) count(is func(rollout.Replica) bool) (n int) {
	for _, r := range w.Have {
		if r.Number > 0 && is(r) {
			n++
		}
	}
	return n
}

func (w *world) ready() int {
	numbers := map[int]bool{}
	for _, r := range w.Have {
		if r.Ready {
			numbers[r.Number] = true
		}
	}
	return len(numbers)
}

// step carries out the next steps, and reports whether there were any.
func (w *world) step() bool {
	w.NoRoom = map[int]bool{}
	for {
		steps, done := rollout.Next(w.App), false
		for _, s := range steps {
			done = w.apply(s) || done
		}
		if done || len(steps) == 0 {
			return done
		}
	}
}

func (w *world) apply(s rollout.Step) bool {
	i := slices.IndexFunc(w.Have, func(r rollout.Replica) bool { return r.ID == s.ID })
	switch s.Kind {
	case rollout.Start:
		if w.count(func(rollout.Replica) bool { return true }) >= w.room && s.Number > 0 {
			w.NoRoom[s.Number] = true
			return false
		}
		if s.Number > 0 && s.Release != w.Current && !w.Prepared {
			w.Fatalf("release %d starts before its job has succeeded", s.Release)
		}
		if w.Surge == 0 && w.count(func(r rollout.Replica) bool { return r.Number == s.Number }) > 0 {
			w.Fatalf("replica %d starts beside its predecessor, without surge", s.Number)
		}
		w.created++
		w.Have = append(w.Have, rollout.Replica{ID: fmt.Sprint(w.created), Number: s.Number, Release: s.Release})
	case rollout.Admit:
		if !w.Have[i].Stable || w.bad[w.Have[i].Release] {
			w.Fatalf("%+v is admitted", w.Have[i])
		}
		w.Have[i].Serving = true
	case rollout.Retire:
		w.Have[i].Ending, w.Have[i].Ready = true, false
	case rollout.Prepare:
		w.Prepared = true
	case rollout.Complete:
		w.Current, w.Paused = w.Target, false
	case rollout.Fail:
		w.Target, w.Paused, w.Prepared, w.Overdue = w.Current, false, true, false
	}
	return true
}

// advance takes a replica one stage further, and reports whether it has one.
func (w *world) advance(i int) bool {
	switch r := &w.Have[i]; {
	case r.Ending:
		w.Have = slices.Delete(w.Have, i, i+1)
	case r.Failed, r.Done, r.Ready, r.Stable && !r.Serving:
		return false
	case r.Number == 0:
		r.Done = true
	case w.bad[r.Release]:
		r.Failed = true
	case r.Serving:
		r.Ready = true
	default:
		r.Stable = true
	}
	return true
}

// settle runs until nothing changes, and calls check after each event.
func (w *world) settle(check func()) {
	for range 10_000 {
		moved := false
		for _, k := range rapid.Permutation([]int{0, 1, 2}).Draw(w.T, "order") {
			if k == 0 {
				moved = w.step() || moved
			} else if n := len(w.Have); n > 0 {
				first := rapid.IntRange(0, n-1).Draw(w.T, "replica")
				moved = slices.ContainsFunc(rotated(n, first), w.advance) || moved
			}
			check()
		}
		if !moved {
			return
		}
	}
	w.Fatalf("it does not settle: %+v", w.App)
}

func rotated(n, first int) (order []int) {
	for i := range n {
		order = append(order, (first+i)%n)
	}
	return order
}

func (w *world) deploy(bad bool) {
	w.latest++
	w.bad[w.latest], w.Target, w.Paused, w.Baseline = bad, w.latest, false, w.ready()
	w.Prepared = rapid.Bool().Draw(w.T, "needs no job")
}

// drainSome drains the nodes of any replicas.
func (w *world) drainSome() {
	for i, r := range w.Have {
		w.Have[i].Move = r.Move || r.Number > 0 && rapid.Bool().Draw(w.T, "drained")
	}
}

// running returns a world in which release 1 runs.
func running(t *rapid.T) *world {
	w := &world{T: t, bad: map[int]bool{}, room: 1000}
	w.Replicas, w.Surge = rapid.IntRange(1, 6).Draw(t, "replicas"), rapid.IntRange(0, 3).Draw(t, "surge")
	w.Unavailable = rapid.IntRange(max(1-w.Surge, 0), 3).Draw(t, "unavailable")
	w.deploy(false)
	w.settle(func() {})
	w.is(1)
	return w
}

// is checks that exactly the requested replicas of a release are ready.
func (w *world) is(release int) {
	right := w.count(func(r rollout.Replica) bool {
		return r.Ready && !r.Move && r.Release == release && r.Number <= w.Replicas
	})
	if w.Current != release || w.Target != release || right != w.Replicas || len(w.Have) != right || w.ready() != right {
		w.Fatalf("release %d should run: %+v", release, w.App)
	}
}

func TestNext_ARolloutKeepsItsLimits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, bad := running(t), rapid.Bool().Draw(t, "bad")
		w.deploy(bad)
		w.settle(func() {
			all := w.count(func(rollout.Replica) bool { return true })
			if w.ready() < w.Replicas-w.Unavailable || w.Unavailable == 0 && all > w.Replicas+w.Surge {
				t.Fatalf("%d of %d replicas are ready: %+v", w.ready(), all, w.App)
			}
		})
		if bad {
			w.is(1)
		} else {
			w.is(2)
		}
	})
}

func TestNext_DrainsDuringARolloutEnd(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := running(t)
		w.deploy(false)
		events := rapid.SliceOfN(rapid.IntRange(0, 40), 1, 3).Draw(t, "events before each drain")
		seen := 0
		w.settle(func() {
			if slices.Contains(events, seen) {
				w.drainSome()
			}
			seen++
			if w.ready() < w.Replicas-w.Unavailable {
				t.Fatalf("%d replicas are ready: %+v", w.ready(), w.App)
			}
		})
		w.settle(func() {}) // the last event may have been a drain
		w.is(2)
	})
}

func TestNext_AnUnhealthyReplacementOfAFailedReleaseDoesNotHoldUpADrain(t *testing.T) {
	steps := rollout.Next(rollout.App{Replicas: 1, Target: 1, Current: 1, Prepared: true, Surge: 1, Have: []rollout.Replica{
		{ID: "drained", Number: 1, Release: 1, Stable: true, Serving: true, Ready: true, Move: true},
		{ID: "failed", Number: 1, Release: 2, Serving: true, Failed: true},
	}})
	if want := []rollout.Step{{Kind: rollout.Retire, ID: "failed"}}; !slices.Equal(steps, want) {
		t.Fatalf("got %+v, want %+v", steps, want)
	}
}

func TestNext_WithoutRoomTheOldReleaseStays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := running(t)
		w.room = w.Replicas
		w.deploy(false)
		w.settle(func() {})
		if w.Unavailable > 0 {
			w.is(2)
			return
		}
		w.Overdue = true
		w.settle(func() {})
		w.is(1)
	})
}

func TestNext_EndsAsRequestedAfterAnyOrders(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := running(t)
		t.Repeat(map[string]func(*rapid.T){
			"step":   func(*rapid.T) { w.step() },
			"deploy": func(t *rapid.T) { w.deploy(rapid.Bool().Draw(t, "bad")) },
			"scale":  func(t *rapid.T) { w.Replicas = rapid.IntRange(1, 6).Draw(t, "replicas") },
			"drain":  func(*rapid.T) { w.drainSome() },
			"pause":  func(*rapid.T) { w.Paused = !w.Paused && w.Target != w.Current },
			"stop":   func(*rapid.T) { w.Stopped = !w.Stopped },
			"undo":   func(*rapid.T) { w.Target, w.Prepared, w.Paused = w.Current, true, false },
			"advance": func(t *rapid.T) {
				if len(w.Have) > 0 {
					w.advance(rapid.IntRange(0, len(w.Have)-1).Draw(t, "replica"))
				}
			},
		})
		w.Paused, w.Stopped = false, false
		want := w.Target
		if w.bad[want] {
			want = w.Current
		}
		w.settle(func() {})
		w.is(want)
	})
}

func TestNext_ScalesDownByAtMostHalf(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := running(t)
		w.Replicas = rapid.IntRange(1, w.Replicas).Draw(t, "fewer")
		w.settle(func() {
			if ending := w.count(func(r rollout.Replica) bool { return r.Ending }); ending > w.ready() {
				t.Fatalf("%d replicas leave at once: %+v", ending, w.App)
			}
		})
		w.is(1)
	})
}

// An update that drops a volume allows a surge. While the update waits, the current release still writes to that volume,
// so two of its replicas must not overlap.
func TestNext_AHeldRolloutStartsTheCurrentReleaseOnlyAfterItsPredecessor(t *testing.T) {
	app := rollout.App{Replicas: 1, Current: 1, Target: 3, Prepared: true, Paused: true, Surge: 1, Baseline: 1}
	app.Have = []rollout.Replica{{ID: "writer", Number: 1, Release: 2, Ending: true}}
	if steps := rollout.Next(app); len(steps) > 0 {
		t.Errorf("beside the ending replica: %+v", steps)
	}

	app.Have = nil
	want := []rollout.Step{{Kind: rollout.Start, Number: 1, Release: 1}}
	if steps := rollout.Next(app); !slices.Equal(steps, want) {
		t.Errorf("after its end: got %+v, want %+v", steps, want)
	}
}

package registry_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// poisoned is a store that refuses every batch with an instance of one name, as
// a database refuses a row.
type poisoned struct {
	registry.Store
	entered chan struct{} // closed when the first commit begins
	held    chan struct{} // it waits for this, so that a batch gathers behind it
	once    sync.Once
}

// hold opens a server whose first commit, of a node, is held back until release.
func hold(t *testing.T) (w *fixture.Server, release func()) {
	p := &poisoned{entered: make(chan struct{}), held: make(chan struct{})}
	w = fixture.Open(t, fixture.Setup{Wrap: func(s registry.Store) registry.Store {
		p.Store = s
		return p
	}})
	release = sync.OnceFunc(func() { close(p.held) })
	t.Cleanup(release) // before the server's own, which waits for the commit
	go func() { _, _ = w.NodeSync.RegisterNode(fixture.Ctx, fixture.NodeInput("n1", 64, 65536)) }()
	<-p.entered
	return w, release
}

func (p *poisoned) Commit(ctx context.Context, b *model.Batch) error {
	p.once.Do(func() {
		close(p.entered)
		<-p.held
	})
	for _, i := range b.Instances {
		if i.Name == "poison" {
			return errors.New("constraint failed")
		}
	}
	return p.Store.Commit(ctx, b)
}

func TestCommit_APoisonRequestHarmsOnlyItself(t *testing.T) {
	t.Parallel()
	w, release := hold(t)
	var wait sync.WaitGroup
	results := make([]error, 20)
	for k := range results {
		wait.Go(func() {
			in := fixture.Launch(model.Nano)
			in.Name, in.Queue = fmt.Sprintf("fine-%d", k), true
			if k == 7 {
				in.Name = "poison"
			}
			_, _, results[k] = w.Fleet.LaunchInstance(fixture.Ctx, in)
		})
	}
	fixture.Eventually(t, "the requests wait", func() bool { return w.Stats().Queued == len(results) })
	release()
	wait.Wait()
	for k, err := range results {
		if (err != nil) != (k == 7) {
			t.Errorf("request %d: %v", k, err)
		}
	}
	if got := model.CodeOf(results[7]); got != model.Internal {
		t.Errorf("the poison got %s", got)
	}
	if s := w.Stats(); s.Splits != 1 {
		t.Errorf("%d splits, want 1: the poison was not in a batch with others", s.Splits)
	}
	c, err := w.Insight.Instances(state.Everything, nil, model.PageInput{})
	if err != nil || c.TotalCount() != len(results)-1 {
		t.Errorf("%d instances, %v", c.TotalCount(), err)
	}
	fixture.RequireSameOnDisk(t, w)
}

func TestCommit_FaultAtEachPoint(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		point    store.Point
		verify   error // what reading the counter afterwards meets
		code     model.Code
		happened bool
		reloads  int64
	}{
		{store.BeforeWrite, nil, model.Unavailable, false, 0},
		{store.BeforeCommit, nil, model.Unavailable, false, 0},
		{store.DuringCommit, nil, model.Unavailable, false, 0},
		{store.AfterCommit, nil, "", true, 0},
		{store.AfterCommit, errors.New("no answer"), model.Unavailable, true, 1},
		{store.DuringCommit, errors.New("no answer"), model.Unavailable, false, 1},
	} {
		t.Run(fmt.Sprintf("%s, then %v", c.point, c.verify), func(t *testing.T) {
			var armed atomic.Bool
			w := fixture.Open(t, fixture.Setup{Fault: func(p store.Point) error {
				switch {
				case !armed.Load():
					return nil
				case p == store.Verify:
					return c.verify
				case p == c.point:
					return model.Errorf(model.Unavailable, "fault at %s", p)
				}
				return nil
			}})
			w.Join(t, "n1", 4, 4096)
			followed := follow(t, w)
			armed.Store(true)
			in := fixture.Launch(model.Nano)
			in.RequestID = "r1"
			_, _, err := w.Fleet.LaunchInstance(fixture.Ctx, in)
			armed.Store(false)
			if model.CodeOf(err) != c.code {
				t.Fatalf("launch: %v, want code %q", err, c.code)
			}
			fixture.Eventually(t, "mutations are taken again", func() bool { return w.Ready() == nil })
			if got := w.Stats().Reloads; got != c.reloads {
				t.Errorf("memory was loaded again %d times, want %d", got, c.reloads)
			}
			if got := w.View().Instance("i-1") != nil; got != c.happened {
				t.Errorf("the launch happened: %t, want %t", got, c.happened)
			}
			fixture.RequireSameOnDisk(t, w)
			if again := w.Launch(t, in); again.ID != "i-1" {
				t.Errorf("the retry made %s, want i-1", again.ID)
			}
			w.Launch(t, fixture.Launch(model.Nano))
			want := "1 2 3"
			fixture.Eventually(t, "the watcher has every change once", func() bool { return followed() == want })
		})
	}
}

// follow watches everything from the beginning and returns the revisions so far.
func follow(t *testing.T, w *fixture.Server) func() string {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	epoch := w.Insight.ServerInfo().Epoch
	events, err := w.ChangeHub.Serve(ctx, watch.Spec{Match: func(*model.Change) (bool, bool) { return true, false }},
		watch.Request{Since: &model.Cursor{Epoch: epoch}})
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var revisions []string
	go func() {
		for e := range events {
			if e.Type == model.EventChange {
				mu.Lock()
				revisions = append(revisions, fmt.Sprint(e.Revision))
				mu.Unlock()
			}
		}
	}()
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(revisions, " ")
	}
}

func TestCommit_ACallerThatLeavesRollsNothingBack(t *testing.T) {
	t.Parallel()
	w, release := hold(t)
	impatient, cancel := context.WithCancel(fixture.Ctx)
	left := make(chan error, 1)
	go func() {
		_, err := w.NodeSync.RegisterNode(impatient, fixture.NodeInput("n2", 2, 1024))
		left <- err
	}()
	fixture.Eventually(t, "the request waits", func() bool { return w.Stats().Queued == 1 })
	cancel()
	fixture.WantCode(t, <-left, model.Unavailable)
	release()
	fixture.Eventually(t, "the node is there all the same", func() bool { return w.View().LiveNode("n2") != nil })
}

func TestCommit_NothingIsTakenAfterTheEnd(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	w.Stop()
	_, err := w.NodeSync.RegisterNode(fixture.Ctx, fixture.NodeInput("n1", 2, 1024))
	fixture.WantCode(t, err, model.Unavailable)
}

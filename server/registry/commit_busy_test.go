package registry_test

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestCommit_ManyCallersAreNotAwaitedWhileAllProcessorsAreBusy(t *testing.T) {
	tier.Require(t, tier.Full)
	w := fixture.Open(t, fixture.Setup{})
	commit := func(during func()) {
		fixture.Commit(t, w.Registry, func(state.View, *state.Writes) error { during(); return nil })
	}
	const count = 20
	var callers sync.WaitGroup
	commit(func() { // the next batch is large, so the committer expects as many callers for the one after it
		for range count {
			callers.Go(func() { commit(func() {}) })
		}
		for w.Stats().Queued < count {
			time.Sleep(time.Millisecond)
		}
	})
	callers.Wait()
	busy, stop := context.WithTimeout(t.Context(), 5*time.Second)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for range 2 * runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for busy.Err() == nil {
				_ = state.SequenceNumber("svc-1")
			}
		})
	}
	time.Sleep(100 * time.Millisecond) // until they take turns on all processors
	commit(func() {})
	if busy.Err() != nil {
		t.Error("a commit waited 5s, until the other goroutines had ended their work")
	}
}

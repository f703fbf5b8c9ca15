package workers_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/internal/workers"
)

func TestPool_WaitsForEarlyAndLateWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var ended atomic.Int32
		slowToEnd := func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second)
			ended.Add(1)
		}
		pool := workers.New()
		pool.Add(slowToEnd)
		pool.Add(slowToEnd)
		time.AfterFunc(time.Second, func() { pool.Add(slowToEnd) })
		if err := pool.Run(ctx); err != nil || ended.Load() != 3 {
			t.Errorf("Run returned %v after %d of 3 workers", err, ended.Load())
		}
	})
}

package deploy_test

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/model"
)

func TestRemoval_WaitsForALongRequest(t *testing.T) {
	for name, c := range map[string]struct {
		last        bool
		drain, want time.Duration
	}{
		"one of several":         {false, 5 * time.Second, 45 * time.Second},
		"the last":               {true, 0, 5 * time.Second},
		"the last, with a drain": {true, 8 * time.Second, 8 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t)
			n.stop()
			var asked time.Time
			hasRequests := func(context.Context, string) bool {
				asked = cmp.Or(asked, time.Now())
				return time.Since(asked) < 40*time.Second
			}
			n.manager = deploy.New(deploy.Options{
				Driver:        n.driver,
				Ports:         n.ports,
				HasRequests:   hasRequests,
				IsLastReplica: func(string) bool { return c.last },
			})
			t.Cleanup(n.host.Close)
			go n.manager.Run(t.Context())
			n.want(true, service())
			n.wantSaid(time.Second, model.ServiceRunning, model.HealthOK)
			gone := service()
			gone.Desired = model.WantTerminated
			gone.Drain = c.drain
			n.want(true, gone)
			n.settled(c.want - time.Second)
			before := n.running()
			n.settled(2 * time.Second)
			if before != 1 || n.running() != 0 {
				t.Errorf("%s: %d processes run before %s, and %d after it", name, before, c.want, n.running())
			}
		})
	}
}

package deploy_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// withHook runs a test on a node whose program "hook" takes 5 s and ends with a status.
func withHook(t *testing.T, status int, test func(n *node, hooks []model.Hook, wantRuns func(int32))) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		var runs atomic.Int32
		n.host.Program("hook", func(*drivertest.Process) int {
			time.Sleep(5 * time.Second)
			runs.Add(1)
			return status
		})
		test(n, []model.Hook{{Command: []string{"hook"}}}, func(want int32) {
			t.Helper()
			if runs.Load() != want {
				t.Errorf("hooks ran %d times, want %d", runs.Load(), want)
			}
		})
	})
}

func TestHooks_RunOnceForEachStartAndStop(t *testing.T) {
	withHook(t, 0, func(n *node, hooks []model.Hook, wantRuns func(int32)) {
		s := *service()
		s.Runtime.PostStart, s.Runtime.PreStop = hooks, hooks
		n.want(true, new(s))
		n.wantSaid(time.Second, model.ServiceDeploying, model.HealthUnknown)
		n.wantSaid(time.Minute, model.ServiceRunning, model.HealthOK)
		n.stop()
		n.start()
		n.want(true, new(s))
		n.wantSaid(time.Minute, model.ServiceRunning, model.HealthOK)
		wantRuns(1)
		s.Generation++
		n.want(true, new(s))
		n.wantSaid(time.Minute, model.ServiceRunning, model.HealthOK)
		wantRuns(3)
		s.Desired = model.WantTerminated
		n.want(true, new(s))
		n.settled(time.Minute)
		wantRuns(4)
	})
}

func TestHooks_AFailureFailsAStartButNoStop(t *testing.T) {
	withHook(t, 7, func(n *node, hooks []model.Hook, wantRuns func(int32)) {
		s := service()
		s.Runtime.PostStart = append(hooks, hooks...)
		n.want(true, s)
		if r := n.wantSaid(time.Minute, model.ServiceFailed, model.HealthBad); !strings.Contains(r.Reason, "post-start hook 1") {
			n.t.Errorf("the reason is %q", r.Reason)
		}
		wantRuns(1)
	})
	withHook(t, 7, func(n *node, hooks []model.Hook, wantRuns func(int32)) {
		s := *service()
		s.Runtime.PreStop = hooks
		n.want(true, new(s))
		n.settled(time.Second)
		s.Desired = model.WantStopped
		n.want(true, new(s))
		if r := n.wantSaid(time.Hour, model.ServiceStopped, model.HealthUnknown); !strings.Contains(r.Reason, "pre-stop hook 1") {
			n.t.Errorf("the reason is %q", r.Reason)
		}
		wantRuns(1)
	})
}

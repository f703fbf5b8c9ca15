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

// probed runs a service whose check runs every 5 s and exits with the returned status, at first with first.
func probed(t *testing.T, first int32, change func(*model.ServiceAssignment)) (*node, *atomic.Int32) {
	n, status := newNode(t), new(atomic.Int32)
	status.Store(first)
	n.host.Program("probe", func(*drivertest.Process) int { return int(status.Load()) })
	s := service()
	s.Restart.OnCheck = true
	s.Checks = []model.Check{{Name: "up", Kind: model.ExecCheck, Command: []string{"probe"}, Interval: 5 * time.Second}}
	change(s)
	n.want(true, s)
	return n, status
}

func (n *node) wantRestarts(after time.Duration, want int) {
	n.t.Helper()
	if r := n.settled(after); r.Restarts != want || r.Status != model.ServiceRunning {
		n.t.Fatalf("it is %+v, want it running after %d restarts", r, want)
	}
}

func TestRestartOnCheck_RestartsWithinTheLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, status := probed(t, 0, func(s *model.ServiceAssignment) { s.Restart.Attempts = 2 })
		defer func() { n.stop(); n.host.Close() }()
		n.wantSaid(time.Second/2, model.ServiceRunning, model.HealthOK)
		for _, code := range []int32{2, 0, 2} { // two runs each
			status.Store(code)
			n.wantRestarts(10*time.Second, 0)
		}
		if r := n.wantSaid(5*time.Second, model.ServiceRestarting, model.HealthBad); r.Reason != "its check up stayed CRITICAL" {
			t.Errorf("the reason is %q", r.Reason)
		}
		n.wantRestarts(30*time.Second, 1)
		n.stop() // the count survives the agent
		n.start()
		s := service()
		s.Restart.OnCheck, s.Restart.Attempts = true, 2
		s.Checks = []model.Check{{Name: "up", Kind: model.TTLCheck}}
		n.want(true, s)
		r := n.wantSaid(5*time.Minute, model.ServiceFailed, model.HealthBad)
		if !strings.HasPrefix(r.Reason, "gave up after 2 restarts in 10m: its check up stayed CRITICAL") || r.Restarts != 2 {
			t.Errorf("it failed as %+v", r)
		}
	})
}

func TestRestartOnCheck_WaitsForASlowStart(t *testing.T) {
	for _, delay := range []time.Duration{0, 5 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			n, status := probed(t, 2, func(s *model.ServiceAssignment) { s.Checks[0].InitialDelay = delay })
			defer func() { n.stop(); n.host.Close() }()
			n.wantRestarts(delay+59*time.Second, 0)
			n.wantRestarts(delay+50*time.Second, 1)
			status.Store(0)
			n.wantRestarts(10*time.Minute, 1)
		})
	}
}

func TestRestartOnCheck_LeavesOthersRunning(t *testing.T) {
	for name, c := range map[string]struct {
		status  int32
		onCheck bool
	}{"not requested": {2, false}, "WARNING": {1, true}, "UNKNOWN": {3, true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, _ := probed(t, c.status, func(s *model.ServiceAssignment) { s.Restart.OnCheck = c.onCheck })
				defer func() { n.stop(); n.host.Close() }()
				n.wantRestarts(5*time.Minute, 0)
			})
		})
	}
}

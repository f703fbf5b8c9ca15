package heartbeats_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// If each run of the server is shorter than its start-up grace, a dead node still becomes UNHEALTHY, and is not pruned.
// Nodes that send a heartbeat in every second run stay HEALTHY.
func TestLiveness_RestartsDoNotHideADeadNode(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for name, c := range map[string]struct {
		away, run time.Duration
		within    int // runs until the dead node is noticed
	}{
		"long absences":              {away: 3 * time.Second, run: 5 * time.Second, within: 30},
		"restarts at once":           {away: 300 * time.Millisecond, run: 3900 * time.Millisecond, within: 11},
		"restarts at once, and soon": {away: 200 * time.Millisecond, run: 1900 * time.Millisecond, within: 22},
		"restarts after a second":    {away: time.Second, run: 3300 * time.Millisecond, within: 13},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) { restartsAndADeadNode(t, dir, c.away, c.run, c.within) })
		})
	}
}

func restartsAndADeadNode(t *testing.T, dir string, away, lasts time.Duration, within int) {
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	joinNode(t, w, "dead")
	alive := []*model.Node{joinNode(t, w, "a"), joinNode(t, w, "b")}
	noticed := 0
	for run := 1; run <= 60; run++ {
		w.Stop()
		time.Sleep(away)
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		time.Sleep(lasts / 2)
		w.Beat(t, alive[run%2])
		synctest.Sleep(lasts - lasts/2)
		for _, n := range alive {
			if got := w.View().LiveNode(string(n.ID)); got == nil || got.Status != model.Healthy {
				t.Fatalf("in run %d the living node %s is %+v", run, n.ID, got)
			}
		}
		got := w.View().LiveNode("dead")
		if got == nil {
			t.Fatalf("in run %d the dead node was pruned, without the time to beat", run)
		}
		switch {
		case got.Status == model.Unhealthy && noticed == 0:
			noticed = run
		case got.Status != model.Unhealthy && noticed > 0:
			t.Fatalf("in run %d the dead node is %s again", run, got.Status)
		}
	}
	if noticed == 0 || noticed > within {
		t.Errorf("the dead node was noticed in run %d, want at most %d; 0: never", noticed, within)
	}
	t.Logf("the dead node was noticed in run %d", noticed)
	w.Stop()
}

// After a downtime of a minute, the server does not count the earlier silence of a node, so a node that was almost
// UNHEALTHY has time to send a heartbeat.
func TestLiveness_AnAbsentServerExpiresNobody(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir})
		n := joinNode(t, w, "n1")
		time.Sleep(29 * time.Second) // almost UNHEALTHY
		w.Stop()
		time.Sleep(time.Minute)
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		synctest.Sleep(9 * time.Second)
		if got := w.View().LiveNode("n1"); got.Status != model.Healthy {
			t.Errorf("9 s after the server returned, the node is %s: %s", got.Status, got.StatusReason)
		}
		w.Beat(t, n)
		w.Stop()
	})
}

// If the server is killed right after a heartbeat has ended a long silence, the restarted server knows of that
// heartbeat, and the node is still HEALTHY 20 s later.
func TestLiveness_ABeatRightBeforeAKillCounts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	saved := filepath.Join(dir, "silence.json")
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir})
		n := joinNode(t, w, "n1")
		time.Sleep(28 * time.Second) // almost UNHEALTHY
		w.Beat(t, n)
		synctest.Wait()
		atKill, err := os.ReadFile(saved)
		if err != nil {
			t.Fatal(err)
		}
		w.Stop()
		if err := os.WriteFile(saved, atKill, 0o600); err != nil {
			t.Fatal(err)
		}
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		synctest.Sleep(20 * time.Second)
		if got := w.View().LiveNode("n1"); got.Status != model.Healthy {
			t.Errorf("20 s after it was heard, the node is %s: %s", got.Status, got.StatusReason)
		}
		w.Stop()
	})
}

package heartbeats_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The cluster shows the conditions of a node's last heartbeat, without duplicates and invalid ones, and only a
// condition that is no notice degrades the cluster. Repeating the same conditions commits nothing.
func TestNodeConditions_FollowTheHeartbeats(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		n := joinNode(t, w, "n1")
		beat := func(conditions ...model.NodeConditionInput) {
			t.Helper()
			if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1, Conditions: &conditions}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		type shown struct {
			Conditions []string // each with its code and its object
			Problems   int
		}
		wantShown := func(when string, want shown) []model.NodeCondition {
			t.Helper()
			h := w.Seen(fixture.Ctx).ClusterHealth()
			var conditions []string
			for _, c := range h.NodeConditions {
				conditions = append(conditions, strings.TrimSpace(c.Code+" "+c.Object))
			}
			if w.CountProblems() != want.Problems || !slices.Equal(conditions, want.Conditions) {
				t.Errorf("%s the cluster has %d problems and %q, want %+v", when, w.CountProblems(), conditions, want)
			}
			return h.NodeConditions
		}
		closed := model.NodeConditionInput{Code: "B", Object: "svc-1", Message: "closed", Notice: true}
		dropped := model.NodeConditionInput{Code: "A", Message: "dropped\nhere", Fix: "nft …"}
		beat(closed)
		wantShown("with a notice", shown{Conditions: []string{"B svc-1"}, Problems: 0})
		time.Sleep(time.Minute)
		beat(closed, dropped, dropped, model.NodeConditionInput{}, model.NodeConditionInput{Code: "x\x00"})
		all := wantShown("with a problem", shown{Conditions: []string{"A", "B svc-1"}, Problems: 1})
		if c := all[0]; c.Node != "n1" || c.Message != "dropped here" || c.Fix != "nft …" || c.Since.Sub(all[1].Since) != time.Minute {
			t.Errorf("the conditions are %+v", all)
		}
		head := w.ChangeHub.Head()
		beat(dropped, closed)
		wantShown("when nothing changed", shown{Conditions: []string{"A", "B svc-1"}, Problems: 1})
		if w.ChangeHub.Head() != head {
			t.Error("a heartbeat that reported the same made a change")
		}
		beat()
		wantShown("when all is well", shown{})
		changes, err := w.Insight.LastChanges(fixture.Ctx, []string{string(n.UID)}, 1)
		if err != nil || len(changes[string(n.UID)]) != 1 {
			t.Fatalf("%v, %v", changes, err)
		}
		if reason := changes[string(n.UID)][0].Reason; !strings.Contains(reason, "A is over") || !strings.Contains(reason, "B svc-1 is over") {
			t.Errorf("the log says %q", reason)
		}
	})
}

// After a restart of the server, a node keeps its stored condition until its next heartbeat lacks that condition.
func TestNodeConditions_OutliveTheServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	n := joinNode(t, w, "n1")
	in := model.HeartbeatInput{UID: n.UID, Incarnation: 1, Conditions: &[]model.NodeConditionInput{{Code: "A", Message: "dropped"}}}
	if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, in); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, "the condition is committed", func() bool { return w.View().LiveNode("n1").HasCondition("A", "") })
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if !w.View().LiveNode("n1").HasCondition("A", "") {
		t.Error("a restart of the server has lost it")
	}
	in.Conditions = nil
	if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, in); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, "the condition is over", func() bool { return !w.View().LiveNode("n1").HasCondition("A", "") })
}

// While a node reports a full disk, a queued instance waits with that reason. The instance is placed once the condition
// has ended.
func TestNodeConditions_FullDisk(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := joinNode(t, w, "n1")
	beat := func(conditions ...model.NodeConditionInput) {
		t.Helper()
		if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1, Conditions: &conditions}); err != nil {
			t.Fatal(err)
		}
	}
	const full = "less than 1 GiB of 40 GiB are free"
	beat(model.NodeConditionInput{Code: model.DiskFull, Message: full})
	fixture.Eventually(t, "the condition is committed", func() bool { return w.View().LiveNode("n1").HasCondition(model.DiskFull, "") })
	queued := fixture.Launch(model.Nano)
	queued.Queue = true
	i := w.Launch(t, queued)
	because, err := w.Seen(fixture.Ctx).PendingBecause(w.View().Instance(i.ID), nil)
	if err != nil || i.Status != model.Pending || len(because) != 1 || because[0].Reason != full {
		t.Errorf("launched as %s because of %+v, %v", i.Status, because, err)
	}
	beat()
	fixture.Eventually(t, "it is placed", func() bool { return w.View().Instance(i.ID).Status == model.Provisioning })
}

package restores_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestDrain_TriesEachNodeOnceForDiskSpace(t *testing.T) {
	withRoot(t, func(_ *testing.T, f rootCluster) {
		f.addNode(3000)
		f.Disks.Full = map[model.NodeUID]bool{f.Machines[1].UID: true, f.Machines[3].UID: true}
		f.must(f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", MoveData: true}))
		f.Has(f.View().LiveNode("n1").Drain.DataFailure, "on n4: no space left")
		f.want("RUNNING n1 newer newer")
		delete(f.Disks.Full, f.Machines[3].UID)
		f.must(f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", MoveData: true}))
		f.Advance(10 * time.Second)
		f.want("RUNNING n4 newer newer")
	})
}

func TestDrain_AfterTheDeadlineOnlyAMovedInstanceRuns(t *testing.T) {
	for name, c := range map[string]struct {
		with      func(*testing.T, func(*testing.T, rootCluster))
		meanwhile func(rootCluster)
		want      string
	}{
		"it is being copied":    {withRoot, func(rootCluster) {}, "RUNNING n2"},
		"it waits for its turn": {withNodeData, func(rootCluster) {}, "RUNNING n4"},
		"a person stops it":     {withRoot, func(f rootCluster) { f.must(f.Fleet.StopInstance(fixture.Ctx, "i-1")) }, "STOPPED n2"},
	} {
		t.Run(name, func(t *testing.T) {
			c.with(t, func(t *testing.T, f rootCluster) {
				f.Disks.Stalled = model.ReceiveTask
				f.must(f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", MoveData: true, Deadline: new(3 * time.Second)}))
				f.want("STOPPED n1 newer newer")
				c.meanwhile(f)
				f.unstall()
				f.Advance(30 * time.Second)
				fixture.Equal(t, "whether the drain is done", true, f.View().LiveNode("n1").Drain.Done != nil)
				f.must(f.Fleet.UncordonNode(fixture.Ctx, "n1"))
				f.want(c.want + " newer newer")
			})
		})
	}
}

// The deadline has stopped the instance only until its move. If that move fails, the instance is in an outage, and
// starts again as soon as it can.
func TestDrain_AnInstanceWhoseMoveFailsAfterTheDeadlineIsAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		repair func(rootCluster)
		want   string
	}{
		"the node is uncordoned": {
			repair: func(f rootCluster) { f.must(f.Fleet.UncordonNode(fixture.Ctx, "n1")) },
			want:   "RUNNING n1 newer newer",
		},
		"the node is drained again": {
			repair: func(f rootCluster) {
				f.must(f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", MoveData: true}))
			},
			want: "RUNNING n2 newer newer",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRoot(t, func(t *testing.T, f rootCluster) {
				f.Disks.Stalled = model.ReceiveTask
				f.must(f.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", MoveData: true, Deadline: new(3 * time.Second)}))
				f.want("STOPPED n1 newer newer")

				f.must(f.Operations.Cancel(fixture.Ctx, "move:instance:i-1"))
				f.unstall()
				f.Advance(30 * time.Second)

				f.Has(f.Explain("i-1"), "drain n1 again, or uncordon it")
				fixture.Equal(t, "the cluster", model.SeverityCritical, f.Insight.WhyCluster(fixture.Ctx).Severity)
				c.repair(f)
				f.Advance(30 * time.Second)
				f.want(c.want)
			})
		})
	}
}

func TestDrain_FollowsItsPlan(t *testing.T) { checkDrainPlan(t, false) }

func TestDrain_FollowsItsPlanIfAppsNoticeItFirst(t *testing.T) { checkDrainPlan(t, true) }

func checkDrainPlan(t *testing.T, appsAreFirst bool) {
	t.Parallel()
	fixture.WithShop(t, nil, func(t *testing.T, shop *fixture.Shop) {
		s := &lossSite{Shop: shop}
		s.kind.launch = func(s *lossSite, _ []model.VolumeMount) {
			in := fixture.Untested(fixture.ShopFile("db @data 5432 3000M", "web 8080"))
			in.Apps[0].App.MemLimitMB = new(3000)
			s.Up(in)
			s.launchInstance(nil)
		}
		s.start("data")
		s.Advance(30 * time.Second)
		plan, err := s.Moves.PlanDrain(fixture.Ctx, "n1")
		fixture.NoError(t, err)
		s.Has(plan[0], "db-1: its forwarded ports move to n3: 5432", "!web-1")
		others, err := s.Apps.PlanDrain(fixture.Ctx, "n1")
		fixture.NoError(t, err)
		web := others[slices.IndexFunc(others, func(m *model.Move) bool { return m.Name == "web-1" })]
		s.Has(web.Reason, "its forwarded ports move to", "8080")
		if appsAreFirst {
			s.Must(s.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1"}))
			checkPlan := func() {
				now, err := s.Moves.PlanDrain(fixture.Ctx, "n1")
				fixture.NoError(t, err)
				fixture.Equal(t, "the node of db while web is replaced", plan[0].To, now[0].To)
			}
			for range 20 {
				s.AdvanceUnreported(time.Second)
				for range 3 { // no time passes, so the app has yet to react to these reports
					checkPlan()
					s.ReportAll()
				}
			}
		}
		s.Must(s.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", MoveData: true}))
		s.Advance(time.Minute)
		s.Running(fmt.Sprintf("db %s, web %s", plan[0].To, web.Node))
		fixture.Equal(t, "the planned node of dev", "n2", plan[1].To)
		s.Has(s.AllVolumes(), "n2 dev.root:")
	})
}

func TestBackup_ThatWaitsForAMoveHasNotFailed(t *testing.T) {
	for name, schedule := range map[string]func(rootCluster) error{
		"daily": func(f rootCluster) error { return f.Backups.EnableDaily(fixture.Ctx) },
		"its own": func(f rootCluster) error {
			return errorOf(f.Backups.ScheduleVolumeBackups(fixture.Ctx, "home", 20*time.Hour))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRoot(t, func(t *testing.T, f rootCluster) {
				f.must(nil, 0, schedule(f))
				f.Disks.Stalled = model.ReceiveRestTask
				f.move("n2")
				before := len(f.Disks.Backups["home"])
				f.SkipHours(25)
				fixture.Equal(t, "the failure", "", f.View().VolumeRecord("home").Failure)
				f.unstall()
				f.Advance(30 * time.Second)
				fixture.Equal(t, "the backups", before+1, len(f.Disks.Backups["home"]))
			})
		})
	}
}

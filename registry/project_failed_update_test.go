package registry_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/hosts"
)

func TestUndoPoint_ARemovalThatWaitsForItIsTakenBack(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"failure", "failure with a dropped host", "second failure", "rollback"} {
		t.Run(name, func(t *testing.T) {
			inUndoShop(t, func(t *testing.T, s *undoShop) {
				file := func(web string) model.ApplyProjectInput {
					in := untested(shopFile(web+" migrate:COMPLETED 8080", "migrate db:HEALTHY", "db @data"))
					in.Prune = true
					in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Pinned: new(true)}}
					return in
				}
				s.up(file("web"))
				if name == "second failure" {
					s.apply(file("web=broken"))
					s.reach(model.ProjectFailed, "")
				}
				s.pairs = nil
				renamed := file("site")
				if name == "failure with a dropped host" {
					renamed.Apps[0].App.Hosts = nil
				}
				s.disks.stalled = model.BackupTask
				s.apply(renamed)
				s.pass(time.Minute)
				if name == "rollback" {
					s.rollBack(model.RollbackProjectInput{})
				} else {
					s.disks.stalled, s.disks.failure = "", "no room"
					s.reach(model.ProjectFailed, "no room")
				}
				s.pass(time.Minute)
				s.running("db n1, web n1")
				s.paired("")
				same(t, "whether web has its host", true, hosts.IsHosted(s.View(), s.View().AppAt("shop/web").ID))

				s.disks.stalled, s.disks.failure = "", ""
				s.up(renamed)
				s.running("db n1, site n1")
			})
		})
	}
}

func TestUndoPoint_DoesNotDisplaceTheDailyBackups(t *testing.T) {
	t.Parallel()
	inUndoShop(t, func(t *testing.T, s *undoShop) {
		var daily []string
		for range 3 {
			daily = append(daily, s.View().VolumeRecord("data").Backups[0].ID)
			s.skipHours(25)
			s.pass(time.Minute)
		}
		for _, web := range []string{"web2", "web3", "web4"} {
			in := untested(threeTiers("migrate", web))
			in.Apps[2].App.BackupKeep, in.Apps[2].App.BackupKeepDays = new(3), new(0)
			s.up(in)
		}
		s.must(s.BackUpVolume(ctx, "data"))
		wanted, err := s.Assignments(ctx, s.nodes[0].UID, s.nodes[0].Incarnation)
		wantCode(t, err, "")
		for k, id := range daily {
			same(t, "whether "+id+" stays", k > 0, slices.Contains(wanted.VolumeTasks[0].Retain, id))
		}
	})
}

func TestUndoPoint_ARemovalWarnsOfItsLoss(t *testing.T) {
	t.Parallel()
	inUndoShop(t, func(t *testing.T, s *undoShop) {
		s.up(threeTiers("rename", "web2"))
		plan, err := s.Versions().PlanRemoval(ctx, model.RemoveProjectInput{Name: "shop"})
		wantCode(t, err, "")
		s.has(plan.Warnings, "version 1", s.applied().UndoPoints[0].Backups["data"]+" of data")
	})
}

func TestRehearsal_OfTheRepairOfAPartlyFailedVersion(t *testing.T) {
	t.Parallel()
	onStage(t, func(_ *testing.T, s *stage) {
		bad := stagedFile("index", "broken", "true")
		bad.Apps = append(bad.Apps, shopFile("added=broken").Apps...)
		s.apply(bad)
		s.reach(model.ProjectFailed, "")
		s.starts = nil
		repair := goodUpdate()
		repair.Prune = true
		s.rehearse(repair)
		s.ends(model.RehearsalPassed, "", 3)
		s.has(s.starts, "!broken")
	})
}

func TestCopy_ItsMissingVolumeLeavesTheClusterHealthy(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		s.orderTry(model.CopyProjectInput{})
		s.awaitTry("RUNNING")
		for _, name := range []string{"try.data", "shop.data"} {
			registry.Commit(t, s.Registry, func(v registry.View, w *registry.Writes) error {
				n := v.LiveNode("n1").Clone()
				n.VolumeIdentities = []model.VolumeIdentity{{Name: name, ID: "former", Found: "other", Used: true}}
				n.Conditions = []model.NodeCondition{{Code: model.MissingVolume, Object: name}}
				w.Node(n, "")
				return nil
			})
			degrades := slices.ContainsFunc(s.ClusterHealth().DegradedBecause,
				func(r model.DegradedReason) bool { return r.Code == model.MissingVolume })
			same(t, "whether "+name+" counts", name == "shop.data", degrades)
		}
	})
}

package restores_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// recoverCluster loses all nodes, and returns the result of the recovery on a new one.
func recoverCluster(s *fixture.Shop) string {
	burn(s.Cluster)
	s.Starts = nil
	s.Add(8192)
	s.Advance(90 * time.Second)
	return fmt.Sprint(backupStatus(s.Cluster).Recovery)
}

func TestRecovery_RepeatsTheMigrationThatTheDataLacks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		backsUp, rollsBack bool
		want               string
	}{
		"the backup is from before the update": {want: "db rename web2"},
		"the backup is from after it":          {backsUp: true, want: "db web2"},
		"the update was rolled back":           {backsUp: true, rollsBack: true, want: "db web"},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
				s.Up(fixture.Untested(fixture.ThreeTiers("rename", "web2")))
				s.Write("rows for both versions")
				if c.backsUp {
					s.Must(s.Backups.BackUpVolume(fixture.Ctx, "data"))
					s.Advance(10 * time.Second)
				}
				if c.rollsBack {
					s.Must(s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"}))
					s.Reach(model.ProjectRunning, "")
				}
				fixture.Equal(t, "the recovery", "&{DONE [] [] []}", recoverCluster(s.Shop))
				s.Started(c.want)
				s.Reach(model.ProjectRunning, "")
			})
		})
	}
}

func TestRecoverProject_NamesTheMigrationThatAChosenBackupLacks(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		s.Up(fixture.Untested(fixture.ThreeTiers("rename", "web2")))
		s.Add(8192)
		s.Silent[s.Machines[0].UID] = true
		s.Advance(2 * time.Minute)
		s.Starts = nil
		in := model.RecoverProjectInput{Name: "shop", Backup: s.Disks.Backups["data"][0].ID}
		out, err := s.Restores.RecoverProject(fixture.Ctx, in)
		fixture.NoError(t, err)
		s.Advance(time.Minute)
		s.Has(out.Warnings, "run muster app restart shop/migrate")
		s.Has(s.Starts, "db", "!rename")
	})
}

func TestRecovery_NamesMigrationsThatItHasNotRepeated(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		in := fixture.Untested(fixture.ThreeTiers("rename", "web2"))
		in.Apps[0].App.BeforeDeploy = []string{"migrate"}
		s.Up(in)
		s.Acts["rename"] = "fail"
		s.Has(recoverCluster(s.Shop), "run muster app restart shop/migrate", "run muster run shop/web -- migrate")
		s.Acts["rename"] = "exit 0"
		for _, name := range []model.AppID{"shop/migrate", "shop/web"} {
			_, err := s.Apps.RestartApp(fixture.Ctx, model.RestartAppInput{ID: name})
			fixture.NoError(t, err)
			s.Advance(30 * time.Second)
		}
		fixture.Equal(t, "the recovery", "&{DONE [] [] []}", fmt.Sprint(backupStatus(s.Shop.Cluster).Recovery))
	})
}

func TestRecovery_RepeatsTheMigrationInARetry(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		in := fixture.Untested(fixture.ThreeTiers("rename", "web2"))
		s.Up(in)
		s.Disks.Failure = "the place is away"
		s.Has(recoverCluster(s.Shop), "DONE", "the place is away", "!migration")
		s.Disks.Failure = ""
		_, err := s.Disaster.RetryRecovery(fixture.Ctx, "")
		fixture.NoError(t, err)
		s.Advance(90 * time.Second)
		s.Has(fmt.Sprint(s.Starts), "db rename")
		fixture.Equal(t, "the recovery", "&{DONE [] [] []}", fmt.Sprint(backupStatus(s.Shop.Cluster).Recovery))
		s.Up(in)
	})
}

func TestRecovery_CompletesAnInterruptedUpdate(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		delete(s.Acts, "rename")
		s.Apply(fixture.Untested(fixture.ThreeTiers("rename", "web2")))
		s.Advance(30 * time.Second)
		s.Has(s.Starts, "rename", "!web2")
		s.Acts["rename"] = "exit 0"
		fixture.Equal(t, "the recovery", "&{DONE [] [] []}", recoverCluster(s.Shop))
		fixture.Equal(t, "the data", "rows", s.Disks.Volumes[s.Machines[1].UID]["data"])
		s.Has(s.Starts, "db", "rename", "web2")
	})
}

package restores_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// burn loses all nodes, and restarts the server with the order to recover.
func burn(f *fixture.Cluster) {
	order := &inventory.Recovery{BeganAt: time.Now()}
	for _, n := range f.Machines {
		order.Nodes = append(order.Nodes, n.UID)
		f.Silent[n.UID] = true
	}
	restartWithArchive(f, &fixture.SlowArchive{Order: order})
}

func TestRecovery_PinnedAppsFollowTheirMachine(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(model.DeployAppInput{AppSettings: model.AppSettings{NodeID: new("n1")}})
		for range 2 {
			burn(f)
			f.Add(8192)
			f.Advance(time.Minute)
			fixture.Equal(t, "the recovery", "&{DONE [] [] []}", fmt.Sprint(backupStatus(f).Recovery))
			fixture.Equal(t, "the data", "saved", f.Disks.Volumes[f.Machines[len(f.Machines)-1].UID]["data"])
			f.Has(f.Explain("web"), "RUNNING", "!kept")
		}
		f.Runs(model.DeployAppInput{Env: model.Map{"A": "an update keeps the former name"}})
	})
}

func TestRecovery_WaitsForNoVolumeWithoutBackups(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Must(s.Backups.SetVolumeBackupKey(fixture.Ctx, "", false))
		in := fixture.ShopFile("cache @cache", "db @data cache:STARTED")
		in.Apps[1].App.BackupEvery = new(time.Hour)
		s.Up(in)
		s.Advance(time.Minute)
		burn(s.Cluster)
		_, _, err := s.Versions.Apply(fixture.Ctx, in)
		s.Has(err, "is being recovered")
		s.Has(s.Explain("shop/db"), "the recovery of the cluster", "!project recover")

		s.Add(4096)
		s.Advance(30 * time.Second)
		const command = "muster project recover shop --allow-empty"
		s.Has(backupStatus(s.Cluster).Recovery, "DONE", "cache has no backup", command)
		s.Has(s.Explain("shop/cache"), "start without it: "+command, "!from a backup")
		_, err = s.Restores.RecoverProject(fixture.Ctx, model.RecoverProjectInput{Name: "shop", AllowEmpty: true})
		fixture.NoError(t, err)
		s.Reach(model.ProjectRunning, "")
		s.Up(in)
	})
}

func TestRecovery_DropsCopies(t *testing.T) {
	t.Parallel()
	fixture.WithCopiedShop(t, func(t *testing.T, s *fixture.Shop) {
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("RUNNING")
		s.Has(backupStatus(s.Cluster).Volumes, "shop.data", "!try")
		fixture.Equal(t, "the recovery", "&{DONE [] [] []}", recoverCluster(s))
		s.Started("db web")
		s.AwaitTry("gone")
		fixture.Equal(t, "the volumes that a later recovery would seek", []string{"media", "shop.data"},
			s.View().NodeByUID(s.Machines[0].UID).Volumes)
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("DEPLOYING")
		fixture.Equal(t, "the recovery beside a new copy", "&{DONE [] [] []}", fmt.Sprint(backupStatus(s.Cluster).Recovery))
		s.AwaitTry("RUNNING")
	})
}

func TestRecovery_HoldsJobsUntilTheAppsRun(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		s.SetJob(model.JobInput{JobSettings: model.JobSettings{Name: "tidy", App: "shop/web", Command: []string{"tidy"}}})
		burn(s.Shop.Cluster)
		s.Acts["db"] = "sick"
		s.RunJob()
		s.Add(8192)
		s.Advance(20 * time.Second)
		fixture.Equal(t, "the phase", model.RecoveryApps, backupStatus(s.Shop.Cluster).Recovery.Phase)
		s.WantRuns("WAITING", "being recovered")
		delete(s.Acts, "db")
		s.Advance(time.Minute)
		s.WantRuns("RUNNING", "")
	})
}

func TestRecovery_BeforeTheBackupOfARestoredVolume(t *testing.T) {
	t.Parallel()
	for name, backup := range map[string]int{"it came from the newest backup": 0, "it came from an older one": 1} {
		t.Run(name, func(t *testing.T) {
			fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
				f.Disks.Ids = map[string]string{"data": "vol-" + strings.Repeat("a", 16)}
				f.EnableVolumeIDs(t, "n1")
				f.Advance(10 * time.Second)
				f.SkipHours(1)
				f.SkipHours(1)
				f.Disks.Stalled = model.BackupTask
				in := model.RestoreVolumeInput{Name: "data", Backup: f.Disks.Backups["data"][backup].ID, StopApps: true}
				f.Disks.Content[in.Backup] = "chosen"
				_, _, err := f.Restores.RestoreVolume(fixture.Ctx, in)
				fixture.NoError(t, err)
				f.Advance(time.Minute)
				burn(f)
				f.Add(8192)
				f.EnableVolumeIDs(t, "n4")
				f.Advance(time.Minute)
				f.Has(backupStatus(f).Recovery, "&{DONE [] [] []}")
				f.Has(f.AllVolumes(), "n4 data: chosen")
			})
		})
	}
}

func TestRecovery_NamesInstancesUntilTheyAreLaunchedAgain(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		launch := func(name string) {
			_, _, err := f.Fleet.LaunchInstance(fixture.Ctx, model.LaunchInstanceInput{Name: name, Type: model.Nano, Image: "minimal"})
			fixture.NoError(t, err)
			f.Advance(5 * time.Second)
		}
		launch("tool")
		launch("")
		f.Launch(t, model.LaunchInstanceInput{Name: "job", Type: model.Nano, Image: "minimal", Ephemeral: true}) // never named
		burn(f)
		f.Add(8192)
		f.Advance(time.Minute)
		for k, name := range []string{"other", "", "tool"} {
			launch(name)
			fixture.Equal(t, "the number of missing instances", 2-k, len(backupStatus(f).Recovery.Missing))
		}
	})
}

func TestRecovery_NamesAPathInPlaceUntilItIsDeployedAgain(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		deploy := func(identity string) {
			in := fixture.ShopFile("db /srv/data")
			in.Apps[0].App.Replicas = new(0)
			in.Binds = []model.Bind{{Source: "./data", Kind: model.BindInPlace}}
			path := model.CheckoutPath{Source: "./data", Location: "n1:/srv/data", Identity: identity}
			in.Checkout = &model.Checkout{ID: identity, Paths: []model.CheckoutPath{path}}
			_, _, err := s.Versions.Apply(fixture.Ctx, in)
			fixture.NoError(t, err)
			s.Advance(10 * time.Second)
		}
		restartWithArchive(s.Cluster, &fixture.SlowArchive{})
		deploy("former")
		burn(s.Cluster)
		s.Add(4096)
		s.Advance(30 * time.Second)
		s.Has(backupStatus(s.Cluster).Recovery, "was mounted in place")
		deploy("new")
		fixture.Equal(t, "the version", 1, s.Applied().Version)
		_, err := s.Disaster.RetryRecovery(fixture.Ctx, "")
		fixture.NoError(t, err)
		s.Advance(30 * time.Second)
		s.Has(backupStatus(s.Cluster).Recovery, "DONE", "!was mounted in place")
	})
}

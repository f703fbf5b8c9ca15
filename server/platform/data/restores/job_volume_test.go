package restores_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestJob_ItsVolumeBelongsToItsProject(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(fixture.ShopFile("web @media"))
		s.SetJob(dumpJob("shop", dataMount()...))
		s.Advance(time.Second)
		for _, c := range []struct {
			project string
			mount   model.VolumeMount
			want    string
		}{
			{"blog", model.VolumeMount{Name: "data", Path: "/data"}, "CONFLICT"},
			{"blog", model.VolumeMount{Name: "data", Path: "/data", Shared: true}, ""},
			{"blog", model.VolumeMount{Name: "data", Path: "/data", ReadOnly: true}, "VOLUME_SHARED"},
			{"blog", model.VolumeMount{Name: "data", Path: "/other"}, "CONFLICT"},
			{"shop", model.VolumeMount{Name: "data", Path: "/data"}, ""},
			{"shop", model.VolumeMount{Name: "media", Path: "/media"}, "VOLUME_SHARED"},
			{"shop", model.VolumeMount{Name: "media", Path: "/media", ReadOnly: true}, ""},
		} {
			in := dumpJob(c.project, c.mount)
			in.Name = "second"
			j, _, err := s.Jobs.Create(fixture.Ctx, model.CreateJobInput{Job: in})
			if err != nil {
				fixture.WantCode(t, err, model.Code(c.want))
				continue
			}
			fixture.Equal(t, fmt.Sprint(c), c.want, fixture.OutcomeText(nil, s.Jobs.WarningsOf(fixture.Ctx, j)))
			s.Must(s.Jobs.Remove(fixture.Ctx, j.Path()))
		}
		users, err := s.Seen(fixture.Ctx).LinkedJobs(model.LinkSource{Volume: &model.Volume{Name: "data"}}, model.PageInput{})
		fixture.NoError(t, err)
		if len(users.Edges) != 1 || users.Edges[0].Node.Path() != "shop/tidy" {
			t.Errorf("jobs of the volume = %v, want shop/tidy", users.Edges)
		}
	})
}

func TestJob_NeverRunsOnAnEmptyVolumeInPlaceOfALostOne(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *fixture.Shop) {
		s.Must(s.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"}))
		s.Disks.Volumes[s.Machines[0].UID]["data"] = "saved" // older than the job
		s.Advance(10 * time.Second)
		s.SetJob(dumpJob("shop", dataMount()...))
		want := fmt.Sprint("1 volumes, pause 30s, keep ", model.BackupSettings{}.Policy().Keep)
		fixture.Equal(t, "the tasks", []string{want}, s.BackUpShop(t))
		s.AddDataNode(t, 4096)
		s.Must(s.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse))
		s.RunJob()
		s.WantRuns("WAITING", "muster project recover shop")
		recoverShop(s.Cluster, t, model.RecoverProjectInput{}, "")
		s.WantRuns("SUCCEEDED", "")
		fixture.Equal(t, "the places", "n2 data: saved", shopPlaces(s.Cluster))
	})
}

func TestJob_ItsRecoveryLeavesARecoveredAppAlone(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(fixture.ShopFile("web @media"))
		s.SetJob(dumpJob("shop", append(dataMount(), model.VolumeMount{Name: "media", Path: "/media"})...))
		s.RunJob()
		s.BackUpShop(t)
		s.AddDataNode(t, 4096)
		s.AddDataNode(t, 8192)
		s.Lose(0)
		_, err := s.Restores.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "shop/web", NodeID: new("n2")})
		fixture.NoError(t, err)
		s.Advance(10 * time.Second)
		s.Disks.Volumes[s.Machines[1].UID]["media"] = "newer"
		recoverShop(s.Cluster, t, model.RecoverProjectInput{}, "")
		fixture.Equal(t, "the places", "n2 data: empty, n2 media: newer, n2 web", shopPlaces(s.Cluster))
	})
}

func TestJob_AMoveTakesOnlyTheVolumesOfItsProject(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(fixture.ShopFile("web @media"))
		s.SetJob(dumpJob("blog", append(dataMount(), model.VolumeMount{Name: "media", Path: "/media", Shared: true})...))
		s.RunJob()
		s.AddDataNode(t, 4096)
		for project, volume := range map[string]string{"shop": "media", "blog": "data"} {
			m := planMoveToN2(s, project)
			fixture.Equal(t, "the volumes", []model.MovedVolume{{Name: volume, From: "n1"}}, m.Volumes)
			fixture.Equal(t, "the warnings", "JOB_VOLUMES_SPLIT", fixture.OutcomeText(nil, m.Warnings))
		}
	})
}

func TestJob_UsesTheNewestReleaseThatStands(t *testing.T) {
	t.Parallel()
	in := fixture.TidyJob("")
	fixture.WithJob(t, in, func(t *testing.T, s *fixture.Shop) {
		s.Acts["tidy"], s.Acts["broken"] = "exit 0", "fail"
		apply := func(version string, replicas int, lines ...string) {
			file := fixture.ShopFile(lines...)
			file.Apps[0].App.Replicas, file.Apps[0].App.Env = &replicas, model.Map{"V": version}
			s.Apply(file)
			s.Advance(15 * time.Second)
		}
		runs := func(version string) {
			t.Helper()
			s.Must(s.Jobs.Start(fixture.Ctx, "tidy", ""))
			time.Sleep(time.Second)
			fixture.Equal(t, "the version", version, s.Attempt().Env["V"])
			s.Advance(3 * time.Second)
		}
		apply("1", 1, "web")
		apply("2", 1, "web=broken")
		runs("1")
		apply("3", 0, "web")
		runs("3")
		apply("4", 0, "web")
		s.Must(s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"}))
		s.Advance(5 * time.Second)
		runs("3")
		oneOff, _, err := s.Apps.LaunchOneOff(fixture.Ctx, "shop/web")
		fixture.NoError(t, err)
		fixture.Equal(t, "the version of muster run", "3", oneOff.Env["V"])

		apply("5", 0, "web slow:COMPLETED", "slow")
		s.RunJob()
		s.WantRuns("SUCCEEDED SUCCEEDED SUCCEEDED WAITING", "waits for its dependencies")
		s.Acts["slow"] = "exit 0"
		s.Advance(10 * time.Second)
		s.WantRuns("SUCCEEDED SUCCEEDED SUCCEEDED SUCCEEDED", "")
	})
}

func TestJob_RunsNoFailedRelease(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Acts["web"] = "fail"
		s.Apply(fixture.ShopFile("web"))
		s.Advance(10 * time.Second)
		s.SetJob(fixture.TidyJob(""))
		s.RunJob()
		s.WantRuns("MISSED", "no release that works")
	})
}

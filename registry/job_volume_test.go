package registry_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestJob_ItsVolumeBelongsToItsProject(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *shop) {
		s.up(shopFile("web @media"))
		s.setJob(dumpJob("shop", dataMount()...))
		s.pass(time.Second)
		for _, c := range []struct {
			project string
			mount   model.VolumeMount
			want    string
		}{
			{"blog", model.VolumeMount{Name: "data", Path: "/data"}, "CONFLICT"},
			{"blog", model.VolumeMount{Name: "data", Path: "/data", Shared: true}, ""},
			{"blog", model.VolumeMount{Name: "data", Path: "/data", ReadOnly: true}, "VOLUME_SHARED"},
			{"blog", model.VolumeMount{Name: "data", Path: "/other"}, "VOLUME_SHARED"},
			{"shop", model.VolumeMount{Name: "data", Path: "/data"}, ""},
			{"shop", model.VolumeMount{Name: "media", Path: "/media"}, "VOLUME_SHARED"},
			{"shop", model.VolumeMount{Name: "media", Path: "/media", ReadOnly: true}, ""},
		} {
			in := dumpJob(c.project, c.mount)
			in.Name = "second"
			j, _, err := s.Jobs().Create(ctx, in, false)
			if err != nil {
				wantCode(t, err, model.Code(c.want))
				continue
			}
			same(t, fmt.Sprint(c), c.want, outcomeText(nil, s.Jobs().WarningsOf(ctx, j)))
			s.must(s.Jobs().Remove(ctx, j.Path()))
		}
		same(t, "the jobs", []string{"shop/tidy"}, s.Jobs().PathsUsing(ctx, "data"))
	})
}

func TestJob_NeverRunsOnAnEmptyVolumeInPlaceOfALostOne(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *shop) {
		s.must(s.Versions().Remove(ctx, model.RemoveProjectInput{Name: "shop"}))
		s.disks.volumes[s.nodes[0].UID]["data"] = "saved" // older than the job
		s.pass(10 * time.Second)
		s.setJob(dumpJob("shop", dataMount()...))
		want := fmt.Sprint("1 volumes, pause 30s, keep ", model.BackupSettings{}.Policy().Keep)
		same(t, "the tasks", []string{want}, s.backUpShop(t))
		s.addDataNode(t, 4096)
		s.must(s.RemoveNode(ctx, "n1"))
		s.runJob()
		s.ran("WAITING", "muster project recover shop")
		s.recoverShop(t, model.RecoverProjectInput{}, "")
		s.ran("SUCCEEDED", "")
		same(t, "the places", "n2 data: saved", s.shopPlaces())
	})
}

func TestJob_ItsRecoveryLeavesARecoveredAppAlone(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *shop) {
		s.up(shopFile("web @media"))
		s.setJob(dumpJob("shop", append(dataMount(), model.VolumeMount{Name: "media", Path: "/media"})...))
		s.runJob()
		s.backUpShop(t)
		s.addDataNode(t, 4096)
		s.addDataNode(t, 8192)
		s.lose(0)
		_, err := s.RecoverApp(ctx, model.RecoverAppInput{ID: "shop/web", NodeID: new("n2")})
		wantCode(t, err, "")
		s.pass(10 * time.Second)
		s.disks.volumes[s.nodes[1].UID]["media"] = "newer"
		s.recoverShop(t, model.RecoverProjectInput{}, "")
		same(t, "the places", "n2 data: empty, n2 media: newer, n2 web", s.shopPlaces())
	})
}

func TestJob_AMoveTakesOnlyTheVolumesOfItsProject(t *testing.T) {
	t.Parallel()
	withResources(t, func(t *testing.T, s *shop) {
		s.up(shopFile("web @media"))
		s.setJob(dumpJob("blog", append(dataMount(), model.VolumeMount{Name: "media", Path: "/media"})...))
		s.runJob()
		s.addDataNode(t, 4096)
		for project, volume := range map[string]string{"shop": "media", "blog": "data"} {
			m := s.planMoveToN2(project)
			same(t, "the volumes", []model.MovedVolume{{Name: volume, From: "n1"}}, m.Volumes)
			same(t, "the warnings", "JOB_VOLUMES_SPLIT", outcomeText(nil, m.Warnings))
		}
	})
}

func TestJob_UsesTheNewestReleaseThatStands(t *testing.T) {
	t.Parallel()
	in := tidyJob("")
	withJob(t, in, func(t *testing.T, s *shop) {
		s.acts["tidy"], s.acts["broken"] = "exit 0", "fail"
		apply := func(version string, replicas int, lines ...string) {
			file := shopFile(lines...)
			file.Apps[0].App.Replicas, file.Apps[0].App.Env = &replicas, model.Map{"V": version}
			s.apply(file)
			s.pass(15 * time.Second)
		}
		runs := func(version string) {
			t.Helper()
			s.must(s.Jobs().Start(ctx, "tidy", ""))
			time.Sleep(time.Second)
			same(t, "the version", version, s.attempt().Env["V"])
			s.pass(3 * time.Second)
		}
		apply("1", 1, "web")
		apply("2", 1, "web=broken")
		runs("1")
		apply("3", 0, "web")
		runs("3")
		apply("4", 0, "web")
		s.must(s.Versions().Rollback(ctx, model.RollbackProjectInput{Name: "shop"}))
		s.pass(5 * time.Second)
		runs("3")
		oneOff, _, err := s.LaunchOneOff(ctx, "shop/web")
		wantCode(t, err, "")
		same(t, "the version of muster run", "3", oneOff.Env["V"])

		apply("5", 0, "web slow:COMPLETED", "slow")
		s.runJob()
		s.ran("SUCCEEDED SUCCEEDED SUCCEEDED WAITING", "waits for its dependencies")
		s.acts["slow"] = "exit 0"
		s.pass(10 * time.Second)
		s.ran("SUCCEEDED SUCCEEDED SUCCEEDED SUCCEEDED", "")
	})
}

func TestJob_RunsNoFailedRelease(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.acts["web"] = "fail"
		s.apply(shopFile("web"))
		s.pass(10 * time.Second)
		s.setJob(tidyJob(""))
		s.runJob()
		s.ran("MISSED", "no release that works")
	})
}

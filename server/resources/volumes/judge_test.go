package volumes_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// riskNames returns the risks for which a request was refused, or the text of any other error.
func riskNames(err error) string {
	var names []string
	for _, w := range model.RisksOf(err) {
		names = append(names, w.Risk)
	}
	if err != nil && names == nil {
		return err.Error()
	}
	return strings.Join(names, " ")
}

func wantRisk(t *testing.T, err error, risk string) {
	t.Helper()
	if got := riskNames(err); !slices.Contains(strings.Fields(got), risk) {
		t.Errorf("risks = %q, want %s among them", got, risk)
	}
}

// waysToMount has each request that starts a program with a mount.
func waysToMount() map[string]func(context.Context, *fixture.Server, model.VolumeMount) error {
	return map[string]func(context.Context, *fixture.Server, model.VolumeMount) error{
		"an app": func(ctx context.Context, s *fixture.Server, m model.VolumeMount) error {
			in := fixture.WebApp(1)
			in.Project, in.Volumes = "blog", []model.VolumeMount{m}
			return fixture.ErrOf(s.Apps.DeployApp(ctx, in))
		},
		"an instance": func(ctx context.Context, s *fixture.Server, m model.VolumeMount) error {
			in := fixture.Launch(model.Nano)
			in.Volumes = []model.VolumeMount{m}
			return fixture.ErrOf3(s.Fleet.LaunchInstance(ctx, in))
		},
		"a deployed service": func(ctx context.Context, s *fixture.Server, m model.VolumeMount) error {
			in := model.DeployServiceInput{Name: "other", Type: new(model.Nano), Image: "minimal", Command: []string{"a"}}
			in.Volumes = []model.VolumeMount{m}
			return fixture.ErrOf3(s.Services.DeployService(ctx, in))
		},
		"a job of another project": func(ctx context.Context, s *fixture.Server, m model.VolumeMount) error {
			job := model.JobSettings{Name: "reset", Project: "blog", Image: "minimal", Command: []string{"a"}}
			job.Volumes = []model.VolumeMount{m}
			return fixture.ErrOf3(s.Jobs.Create(ctx, model.CreateJobInput{Job: model.JobInput{JobSettings: job}}))
		},
		"a second project": func(ctx context.Context, s *fixture.Server, m model.VolumeMount) error {
			in := fixture.ShopFile("db")
			in.Name, in.Apps[0].App.Volumes = "staging", []model.VolumeMount{m}
			return fixture.ErrOf3(s.Versions.Apply(ctx, in))
		},
	}
}

// withDatabase runs a test on a node on which the app shop/db writes to the volume rows and to /srv/db.
func withDatabase(t *testing.T, test func(*testing.T, *fixture.Cluster)) {
	fixture.WithCluster(t, nil, func(t *testing.T, f *fixture.Cluster) {
		node := fixture.NodeInput("n1", 64, 8192)
		node.Features, node.HostPaths = model.Features(), []string{"/srv", "/run"}
		registered, err := f.NodeSync.RegisterNode(fixture.Ctx, node)
		fixture.NoError(t, err)
		f.Machines = append(f.Machines, registered.Node)
		database := fixture.WebApp(1)
		database.Project, database.Name = "shop", "db"
		database.Volumes = []model.VolumeMount{
			{Name: "rows", Path: "/rows"},
			{HostPath: "/srv/db", Path: "/files"},
			{HostPath: "/run/sockets", Path: "/sockets"},
		}
		fixture.NoError(t, fixture.ErrOf(f.Apps.DeployApp(fixture.Ctx, database)))
		f.Advance(15 * time.Second)
		test(t, f)
	})
}

// Every request that adds a second writer to a volume or an overlapping bind mount is a risk, unless the mount is
// marked shared.
func TestJudge_EveryWayToASecondWriterIsARisk(t *testing.T) {
	t.Parallel()
	for way, mount := range waysToMount() {
		t.Run(way, func(t *testing.T) {
			withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
				for _, m := range []model.VolumeMount{
					{Name: "rows", Path: "/data"},
					{HostPath: "/srv/db", Path: "/data"},
					{HostPath: "/srv/db/base", Path: "/data"},
					{HostPath: "/srv", Path: "/data"},
				} {
					err := mount(fixture.Ctx, f.Server, m)
					fixture.Equal(t, "the risks of "+m.FlagValue(), "VOLUME_SHARED:"+m.Name+m.HostPath, riskNames(err))
				}
				fixture.NoError(t, mount(fixture.Ctx, f.Server, model.VolumeMount{Name: "rows", Path: "/data", Shared: true}))
			})
		})
	}
}

// A read-only mount of a database's files is no risk, and neither is a bind mount of another directory.
func TestJudge_OtherFilesAndReadersAreNoRisk(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		for _, m := range []model.VolumeMount{
			{Name: "rows", Path: "/data", ReadOnly: true},
			{HostPath: "/srv", Path: "/data", ReadOnly: true},
			{HostPath: "/srv/db2", Path: "/data"},
			{HostPath: "/srv/d", Path: "/data"},
			{HostPath: "/run/sockets", Path: "/data"},
		} {
			err := waysToMount()["an instance"](fixture.Ctx, f.Server, m)
			fixture.Equal(t, "the risks of "+m.FlagValue(), "", riskNames(err))
		}
	})
}

// The old mount of an app does not cover the files that a wider mount adds.
func TestJudge_AWiderMountIsANewWriter(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		deploy := waysToMount()["an app"]
		fixture.NoError(t, deploy(fixture.Ctx, f.Server, model.VolumeMount{HostPath: "/srv/blog", Path: "/data"}))

		err := deploy(fixture.Ctx, f.Server, model.VolumeMount{HostPath: "/srv", Path: "/data"})

		wantRisk(t, err, "VOLUME_SHARED:/srv")
	})
}

// The services of one file may share a volume, but that is no consent to join a writer outside the file.
func TestJudge_AFileDoesNotShareTheVolumeOfAnInstance(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		s.Launch(t, naming("files"))

		_, _, err := s.Versions.Apply(fixture.Ctx, fixture.ShopFile("web @files", "worker @files"))

		wantRisk(t, err, "VOLUME_SHARED:files")
	})
}

// The refusal of a second writer names the first writer's app, but not to a key that is limited to some nodes.
func TestJudge_ARefusalNamesOnlyWhatTheKeyMaySee(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		launch, rows := waysToMount()["an instance"], model.VolumeMount{Name: "rows", Path: "/data"}
		scope := &model.KeyScope{Nodes: []string{"n1"}}
		_, key := f.MustCreateKey(t, model.CreateAccessKeyInput{Name: "lab", Role: model.Operator, Scope: scope})

		fixture.WantText(t, launch(fixture.Ctx, f.Server, rows), "as shop/db")
		err := launch(f.Holder(t, key), f.Server, rows)

		fixture.Equal(t, "the risks", "VOLUME_SHARED:rows", riskNames(err))
		if refusal := fmt.Sprint(err, model.RisksOf(err)); strings.Contains(refusal, "shop") {
			t.Errorf("the refusal names an app to a key for some nodes: %s", refusal)
		}
	})
}

// A rollback that would leave the current volume for the previous one is refused until that is acknowledged.
func TestJudge_ARollbackToOlderDataIsARisk(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for name, upgraded := range map[string]string{"another volume": "db @pg17", "a renamed service": "postgres @pg17"} {
		t.Run(name, func(t *testing.T) {
			fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
				s.Up(fixture.ShopFile("db @pg16"))
				upgrade := fixture.ShopFile(upgraded)
				upgrade.Prune = true
				s.Up(upgrade, model.WarnVolumeLeftBehind)

				_, _, err := s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"})

				fixture.Equal(t, "the risks", "VOLUME_LEFT_BEHIND:pg17", riskNames(err))
				s.RollBack(model.RollbackProjectInput{Acknowledge: []string{"VOLUME_LEFT_BEHIND:pg17"}})
			})
		})
	}
}

// Two Compose services of one file may share a volume without a warning, but a second replica of either is a risk.
func TestJudge_AVolumeThatAFileSharesStillHasOneReplicaOfEachService(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		plan := s.Up(fixture.ShopFile("db @rows", "init @rows"))
		for _, a := range plan.Apps {
			fixture.Equal(t, "the warnings of "+a.Name, []model.Warning{}, a.Plan.Warnings)
		}
		scaled := fixture.ShopFile("db @rows", "init @rows")
		scaled.Apps[0].App.Replicas = new(2)

		_, _, err := s.Versions.Apply(fixture.Ctx, scaled)

		fixture.Equal(t, "the risks", "VOLUME_SHARED:rows", riskNames(err))
	})
}

// Bringing a removed project up with an older volume or none is a risk, and with its last volume it is not.
func TestJudge_DownAndUpChangeDataNoMoreEasilyThanAnUpdate(t *testing.T) {
	t.Parallel()
	for name, older := range map[string]string{"older data": "db @pg16", "no data": "db"} {
		t.Run(name, func(t *testing.T) {
			fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
				s.Up(fixture.ShopFile("db @pg16"))
				s.Up(fixture.ShopFile("db @pg17"), model.WarnVolumeLeftBehind)
				s.Down(false, model.ProjectRemoved)

				_, _, err := s.Versions.Apply(fixture.Ctx, fixture.ShopFile(older))

				fixture.Equal(t, "the risks", "VOLUME_LEFT_BEHIND:pg17", riskNames(err))
				s.Up(fixture.ShopFile("db @pg17"))
			})
		})
	}
}

// An app with the bind mount of a removed app waits, and says so, until the node reports that the removed replica has
// exited.
func TestJudge_ANewAppWaitsForTheLastWriteOfARemovedOne(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		_, _, _, err := f.Apps.RemoveApp(fixture.Ctx, "shop/db", nil)
		fixture.NoError(t, err)
		successor := fixture.WebApp(1)
		successor.Volumes = []model.VolumeMount{{HostPath: "/srv/db", Path: "/files"}}
		f.MustDeploy(successor)

		f.AdvanceUnreported(2 * time.Second) // the node has not reported the end of the removed replica yet

		f.Has(appstate.AppAt(f.View(), "web").StatusReason, "still writes to /srv/db")
		f.Advance(time.Minute)
		fixture.Equal(t, "the status", model.AppRunning, appstate.AppAt(f.View(), "web").Status)
	})
}

// An instance doesn't start while the replica of a removed app still writes to its volume.
func TestJudge_ANewInstanceWaitsForTheLastWriteOfARemovedApp(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		_, _, _, err := f.Apps.RemoveApp(fixture.Ctx, "shop/db", nil)
		fixture.NoError(t, err)

		queued := f.Launch(t, naming("rows"))
		f.AdvanceUnreported(2 * time.Second)

		fixture.Equal(t, "the status while the replica stops", model.Pending, f.View().Instance(queued.ID).Status)
		f.Advance(time.Minute)
		fixture.Equal(t, "the status afterwards", model.Running, f.View().Instance(queued.ID).Status)
	})
}

// An app does not start while a terminated instance still writes to its volume.
func TestJudge_ASuccessorWaitsForTheLastWriteOfATerminatedInstance(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		first := f.Launch(t, naming("files"))
		f.Advance(5 * time.Second)
		fixture.NoError(t, fixture.ErrOf3(f.Fleet.TerminateInstance(fixture.Ctx, first.ID)))
		successor := fixture.WebApp(1)
		successor.Volumes = []model.VolumeMount{{Name: "files", Path: "/files"}}

		f.MustDeploy(successor)
		f.AdvanceUnreported(2 * time.Second) // the node has not reported the end of the instance yet

		f.Has(appstate.AppAt(f.View(), "web").StatusReason, "still writes to files")
		f.Advance(time.Minute)
		fixture.Equal(t, "the status", model.AppRunning, appstate.AppAt(f.View(), "web").Status)
	})
}

// A one-off instance that mounts the volume of another project's database needs consent. It needs none if it declares
// the mount shared, or if its app already writes to that volume.
func TestJudge_AOneOffWithOtherMountsIsASecondWriter(t *testing.T) {
	t.Parallel()
	withDatabase(t, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(1))
		edited := fixture.WebApp(1)
		edited.Volumes = []model.VolumeMount{{Name: "rows", Path: "/data"}}

		err := fixture.ErrOf3(f.LaunchOneOffWith(fixture.Ctx, "web", &edited))

		fixture.Equal(t, "the risks", "VOLUME_SHARED:rows", riskNames(err))
		declared := fixture.WebApp(1)
		declared.Volumes = []model.VolumeMount{
			{Name: "rows", Path: "/data", Shared: true},
			{HostPath: "/srv/db", Path: "/files", Shared: true},
		}
		fixture.NoError(t, fixture.ErrOf3(f.LaunchOneOffWith(fixture.Ctx, "web", &declared)))
		accepted := edited
		accepted.Acknowledge = []string{"VOLUME_SHARED:rows"}
		f.Runs(accepted)
		fixture.NoError(t, fixture.ErrOf3(f.LaunchOneOffWith(fixture.Ctx, "web", &edited)))
	})
}

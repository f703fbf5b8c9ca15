package restores_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// refusal returns a check of a request's results.
func (f rootCluster) refusal(text string) func(any, int64, error) {
	return func(_ any, _ int64, err error) {
		f.t.Helper()
		fixture.WantText(f.t, err, text)
	}
}

// registerAgain stands for another agent on a node.
func (f rootCluster) registerAgain(k int, change func(*model.RegisterNodeInput)) {
	in := fixture.SameNodeInput(f.Machines[k])
	in.Features = slices.Clone(in.Features)
	change(&in)
	out, err := f.NodeSync.RegisterNode(fixture.Ctx, in)
	fixture.NoError(f.t, err)
	f.Machines[k] = out.Node
	f.Advance(2 * time.Second)
}

func (f rootCluster) dropFeature(k int, feature string) {
	f.registerAgain(k, func(in *model.RegisterNodeInput) {
		in.Features = slices.DeleteFunc(in.Features, func(name string) bool { return name == feature })
	})
}

func (f rootCluster) allowImports() {
	f.registerAgain(0, func(in *model.RegisterNodeInput) { in.Features = append(in.Features, model.FeatureVolumeFiles) })
}

func (f rootCluster) importAs(name, node string) (any, int64, error) {
	return f.Restores.ImportVolume(fixture.Ctx, model.ImportVolumeInput{Name: name, NodeID: fixture.When(node != "", &node)})
}

func (f rootCluster) restoreAs(name, as string) (any, int64, error) {
	return f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: name, As: as})
}

func sharingHome(in model.LaunchInstanceInput) model.LaunchInstanceInput {
	in.Volumes = []model.VolumeMount{{Name: "home", Path: "/home", Shared: true}}
	return in
}

func TestImportVolume_ReplacesNothingInUse(t *testing.T) {
	withRoot(t, func(_ *testing.T, f rootCluster) {
		f.refusal("no HEALTHY node can import")(f.importAs("new", ""))
		f.allowImports()
		f.refusal("n9")(f.importAs("new", "n9"))
		f.refusal("node n2 cannot take the volume")(f.importAs("new", "n2"))
		f.refusal("run muster instance stop")(f.importAs("home", ""))

		f.must(f.Fleet.StopInstance(fixture.Ctx, "dev"))
		f.Disks.Stalled = model.BackupTask
		f.must(f.Backups.BackUpVolume(fixture.Ctx, "home"))
		f.refusal("is backing up")(f.importAs("home", ""))
		f.unstall()
		f.want("STOPPED n1 newer newer")
	})
}

// The server would have such a volume deleted.
func TestVolume_NeverGetsTheNameOfADownload(t *testing.T) {
	withRoot(t, func(_ *testing.T, f rootCluster) {
		name := volumes.TemporaryPrefix(f.View()) + "9-1"
		f.refusal("is reserved")(f.Registry.Volumes.CreateVolume(fixture.Ctx, model.CreateVolumeInput{Name: name}))
		f.refusal("is reserved")(f.importAs(name, ""))
		f.refusal("is reserved")(f.restoreAs("home", name))
	})
}

func TestRemoveVolume_DeletesNoLaterData(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.allowImports()
		f.must(f.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		fixture.NoError(t, errorOf(f.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "home"})))
		f.refusal("is being removed")(f.Registry.Volumes.CreateVolume(fixture.Ctx, model.CreateVolumeInput{Name: "home"}))
		f.refusal("is being removed")(f.importAs("home", "n1"))
		f.must(f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "home", NodeID: new("n1")}))
		f.Has(f.AllVolumes(), "n1 home: saved")
	})
}

func TestVolume_OnASilentNodeIsReplacedOnlyByARecovery(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.allowImports()
		f.Lose(0)
		f.refusal("run muster instance recover")(f.restoreAs("home", ""))
		f.refusal("run muster instance recover")(f.moveToN2("dev"))
		f.refusal("it is UNHEALTHY")(f.importAs("new", "n1"))
		f.refusal("its directories are unknown")(f.Registry.Volumes.AcceptVolume(fixture.Ctx, model.AcceptVolumeInput{Name: "home"}))
		f.must(f.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse))
		f.refusal("restore it")(f.Registry.Volumes.CreateVolume(fixture.Ctx, model.CreateVolumeInput{Name: "home"}))

		f.Disks.Stalled = model.FetchTask
		fixture.NoError(t, f.recover(model.RecoverInstanceInput{}))
		fixture.WantCode(t, f.recover(model.RecoverInstanceInput{}), model.Conflict)
		fixture.WantCode(t, errorOf(f.restoreAs("home", "")), model.Conflict)
		f.unstall()
		f.want("RUNNING n2 saved saved")
	})
}

func TestVolume_InUseIsNeitherRemovedNorAccepted(t *testing.T) {
	withRoot(t, func(_ *testing.T, f rootCluster) {
		f.refusal("terminate it first")(f.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "dev.root", Force: true}))
		f.Disks.Stalled = model.BackupTask
		f.must(f.Backups.BackUpVolume(fixture.Ctx, "home"))
		f.refusal("is busy")(f.Registry.Volumes.AcceptVolume(fixture.Ctx, model.AcceptVolumeInput{Name: "home"}))
		f.unstall()
		f.want("RUNNING n1 newer newer")

		f.must(f.Fleet.StopInstance(fixture.Ctx, "dev"))
		delete(f.Disks.Volumes[f.Machines[0].UID], "home")
		f.Advance(2 * time.Second)
		f.refusal("has no directory")(f.Registry.Volumes.AcceptVolume(fixture.Ctx, model.AcceptVolumeInput{Name: "home", Empty: true}))
	})
}

func TestRemoveVolume_SparesThatOfAnApp(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		in := model.RemoveVolumeInput{Name: "data", Force: true}
		fixture.WantText(t, errorOf(f.Registry.Volumes.RemoveVolume(fixture.Ctx, in)), "remove the app first")
		f.MustDeploy(model.DeployAppInput{Replicas: new(0)})
		f.Advance(20 * time.Second)
		fixture.WantText(t, errorOf(f.Registry.Volumes.RemoveVolume(operatorOfN1(t, f), in)), "use a key for the whole cluster")
		f.Advance(2 * time.Second)
		fixture.Equal(t, "the volumes", []string{"n1 data: newer"}, f.AllVolumes())
	})
}

func TestRestoreVolume_SparesAnInstanceThatNothingWouldReplace(t *testing.T) {
	withRoot(t, func(_ *testing.T, f rootCluster) {
		f.must(f.Fleet.LaunchInstance(fixture.Ctx, sharingHome(fixture.Launch(model.Nano))))
		f.refusal("i-2, which is not a replica")(f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "home", StopApps: true}))
		f.must(f.Fleet.StopInstance(fixture.Ctx, "dev"))
		f.refusal("home is used by instance i-2")(f.restoreAs("dev.root", ""))
		f.want("STOPPED n1 newer newer")
	})
}

func TestRestoreVolume_DoesNotChooseBetweenNamesakes(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.must(f.Backups.BackUpVolume(fixture.Ctx, "home"))
		fixture.Commit(t, f.Registry, func(v base.View, w *base.Writes) error {
			volumes.ChangeRecord(v, w, "home", "found", func(o *model.VolumeRecord) {
				o.Backups = slices.Clone(o.Backups)
				o.Backups[1].Undecided = true
			})
			return nil
		})
		f.refusal("two volumes have had the name home")(f.restoreAs("home", "other"))
	})
}

func TestRoot_TakesNoNameOfOtherData(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.must(f.restoreAs("home", "shop.files"))
		f.CloseProject(t, "shop")
		f.refusal("belongs to the project shop")(f.restoreAs("dev.root", "shop.files"))

		f.must(f.restoreAs("home", "old"))
		f.must(f.Backups.BackUpVolume(fixture.Ctx, "old"))
		f.must(f.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "old"}))
		f.refusal("backups of a removed volume")(f.restoreAs("dev.root", "old"))

		f.PutOCI(t, "tool", "1", "amd64", "arm64")
		job := model.JobSettings{Name: "tidy", Image: "tool", Command: []string{"tidy"}}
		job.Volumes = []model.VolumeMount{{Name: "dev.root", Path: "/mnt"}}
		f.refusal("no app or job can mount")(f.Jobs.Create(fixture.Ctx, model.CreateJobInput{Job: model.JobInput{JobSettings: job}}))
	})
}

func TestRoot_IsNotStartedByAnOlderAgent(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.dropFeature(0, model.FeatureRootVolumes)
		wanted, err := f.NodeSync.Assignments(fixture.Ctx, f.Machines[0].UID, f.Machines[0].Incarnation)
		fixture.NoError(t, err)
		fixture.Equal(t, "whether the agent is told that dev has ended", true, wanted.Instances[0].Ended)
	})
}

func TestRecoverInstance_NeedsItsRootAndItsSharedVolumes(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.must(f.Fleet.LaunchInstance(fixture.Ctx, sharingHome(persistent("second"))))
		f.Lose(0)
		second := model.RecoverInstanceInput{ID: "second", AllowEmpty: true}
		fixture.WantText(t, fixture.ErrOf(f.Restores.RecoverInstance(fixture.Ctx, second)), "shares the lost volume home")
		f.addNode(8192)
		fixture.NoError(t, f.recover(model.RecoverInstanceInput{}))
		fixture.WantText(t, fixture.ErrOf(f.Restores.RecoverInstance(fixture.Ctx, second)), "no backup of the root second.root")
	})
}

func TestRecover_ToABackupTakesNoNewerDataBesideIt(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		early := f.Disks.Backups["data"][0].ID
		var in model.DeployAppInput
		in.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}, {Name: "files", Path: "/files"}}
		f.Runs(in)
		fixture.NoError(t, errorOf(f.Backups.BackUpVolume(fixture.Ctx, "files")))
		f.Advance(5 * time.Second)
		f.Lose(0)
		_, err := f.Restores.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "web", Backup: early})
		fixture.WantText(t, err, "not backed up together")
		_, err = f.Restores.RecoverProject(fixture.Ctx, model.RecoverProjectInput{Name: "main", Backup: early})
		fixture.WantText(t, err, "all backups of files are newer")

		f.Disks.Stalled = model.FetchTask
		f.Recover(model.RecoverAppInput{})
		fixture.WantCode(t, fixture.ErrOf(f.Restores.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "web"})), model.Conflict)
	})
}

func operatorOfN1(t *testing.T, f *fixture.Cluster) context.Context {
	scope := &model.KeyScope{Nodes: []string{"n1"}}
	_, text := f.MustCreateKey(t, model.CreateAccessKeyInput{Name: "rack", Role: model.Operator, Scope: scope})
	return f.Holder(t, text)
}

func TestScope_OfSomeNodesMovesAndRestoresNothing(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		as, node := operatorOfN1(t, f.Cluster), model.RecoverNodeInput{ID: "n1"}
		for request, err := range map[string]error{
			"plan a drain":        fixture.ErrOf(f.Moves.PlanDrain(as, "n1")),
			"plan a move":         fixture.ErrOf(f.Moves.Plan(as, model.MoveProjectInput{Name: "main", To: "n2"})),
			"move":                errorOf(f.Moves.StartInstance(as, model.MoveInstanceInput{ID: "dev", To: "n2"})),
			"plan a recovery":     fixture.ErrOf(f.Restores.PlanNodeRecovery(as, node)),
			"recover a node":      errorOf(f.Restores.RecoverNode(as, node)),
			"recover an instance": fixture.ErrOf(f.Restores.RecoverInstance(as, model.RecoverInstanceInput{ID: "dev"})),
			"restore":             errorOf(f.Restores.RestoreVolume(as, model.RestoreVolumeInput{Name: "home", As: "mine"})),
			"import":              errorOf(f.Restores.ImportVolume(as, model.ImportVolumeInput{Name: "home", EvenIfServing: true})),
			"accept":              errorOf(f.Registry.Volumes.AcceptVolume(as, model.AcceptVolumeInput{Name: "home"})),
		} {
			fixture.Equal(t, request, model.Forbidden, model.CodeOf(err))
		}
	})
}

func TestRestoreVolume_NamesTheJobThatUsesTheVolume(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		s.Must(s.Backups.SetVolumeBackupKey(fixture.Ctx, "", false))
		s.Up(fixture.ShopFile("web @shop.data"))
		s.BackUpRows("saved")
		s.SetJob(fixture.TidyJob(""))
		s.RunJob()
		s.Advance(5 * time.Second)

		_, _, err := s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "shop.data", StopApps: true})

		fixture.WantText(t, err, "the job shop/tidy")
	})
}

package restores_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/data/restores"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

const colleagueKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPuvzYp9dh9IqZBwjWF0egAj8hEJ5EHVO1Cxuxe9XLQz"

// asSecondWriter returns a launch that accepts the other writers of a volume, without declaring the volume shared.
func asSecondWriter(volume string, in model.LaunchInstanceInput) model.LaunchInstanceInput {
	in.Acknowledge = []string{model.WarnVolumeShared + ":" + volume}
	return in
}

func (s devSite) launchMachine(name, mounts string, acknowledge ...string) {
	s.t.Helper()
	in := launchOf(name, mounts)
	in.Persistent, in.Acknowledge = true, acknowledge
	s.must(s.Fleet.LaunchInstance(fixture.Ctx, in))
}

func TestMachine_OwnsItsVolumesUntilATakeover(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		plan := func(name, root, mounts string) int {
			in := model.PlanMountsInput{Name: name, RootVolume: root, Volumes: parseMounts(mounts)}
			warnings, err := s.Seen(fixture.Ctx).PlanMounts(in)
			fixture.NoError(t, err)
			return len(warnings)
		}
		s.restartWith("read:/read:ro", "home")
		fixture.Equal(t, "its volumes", []string{"dev.root", "home"}, s.Seen(fixture.Ctx).OwnedVolumes(s.named("dev")))
		fixture.Equal(t, "the warnings of plans", []int{0, 1, 0},
			[]int{plan("dev", "dev.root", "home:/a"), plan("bob", "", "home:/a"), plan("bob", "", "home:/a:shared read:/b")})
		s.launchMachine("bob", "home:/home:ro")
		s.Has(s.warningsAbout("bob"), "bob can read the data of instance dev in the volume home")

		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "bob"))
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.must(s.remove("dev.root"))
		s.Has(s.launchWithKeys("dev", "home:/home"), "dev takes over the volume home from an earlier instance dev")
		s.want("dev", "RUNNING dev.root=empty home=first")

		s.restartWith("", "home")
		s.must(s.remove("home"))
		fixture.Equal(t, "the record of the removed volume", nil, s.View().VolumeRecord("home"))
		s.restartWith("home:/home")
		s.want("dev", "RUNNING dev.root=empty home=empty")
	})
}

func TestMachine_HidesItsVolumesFromAProjectOfTheirName(t *testing.T) {
	for _, isUpgraded := range []bool{false, true} {
		t.Run(fmt.Sprint("upgraded=", isUpgraded), func(t *testing.T) {
			withDev(t, func(t *testing.T, s devSite) {
				key := state.ProjectScope(model.KeyScope{Project: "shop"})
				wantHidden := func(names ...string) {
					t.Helper()
					for _, name := range names {
						fixture.Equal(t, "whether the key sees "+name, false, key.SeesVolume(s.View(), name))
					}
				}
				s.restartWith("shop.data:/srv shop.both:/both")
				s.launchMachine("bob", "shop.both:/both", "VOLUME_SHARED:shop.both")
				s.backUp()
				s.restore()
				if isUpgraded {
					s.upgrade()
					fixture.Equal(t, "the owner of a volume of two", "", volumes.AnyOwnerOf(s.View(), "shop.both"))
				}
				s.must(s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "shop.data", As: "shop.copy"}))
				s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
				wantHidden("shop.data", "shop.both", "shop.copy", s.keptCopyOf("shop.data"))
				granted := state.ProjectScope(model.KeyScope{Project: "shop", Grants: []string{"volume=shop.data"}})
				for _, name := range []string{"shop.data", "shop.copy"} {
					fixture.Equal(t, "whether a grant reaches "+name, true, granted.SeesVolume(s.View(), name))
				}
				s.must(s.remove("shop.data")) // its backups stay
				wantHidden("shop.data")
			})
		})
	}
}

func TestMachine_KeepsItsVolumeAtTheRemovalOfAProject(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.restartWith("shop.data:/srv")
		s.backUp() // so it looks like a volume that was restored for the project
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.ApplyRiskyDataApps(t, []string{model.WarnVolumeShared}, fixture.DataApp("db", "shop.data", "shop.own"))
		s.must(s.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop", Volumes: true}))
		s.must(nil, 0, nil)
		fixture.Equal(t, "the volumes", []string{"dev.root on n1", "home on n1", "shop.data on n1"}, s.Volumes(t))
	})
}

// cloneForColleague leaves the clone test stopped before its first boot. Its volumes are test-home and test-disk.
func (s devSite) cloneForColleague() {
	s.restartWith("disk:/disk /srv:/mnt")
	s.must(s.Restores.CloneInstance(fixture.Ctx, model.CloneInstanceInput{ID: "dev", Name: "test", SSHKeys: []string{colleagueKey}}))
}

// wantKeysReplaced starts and stops the clone, and checks the copied and the new volumes in its assignment.
func (s devSite) wantKeysReplaced(want string) {
	s.t.Helper()
	fixture.NoError(s.t, errorOf(s.Fleet.StartInstance(fixture.Ctx, "test")))
	wanted, err := s.NodeSync.Assignments(fixture.Ctx, s.Machines[0].UID, s.Machines[0].Incarnation)
	s.must(nil, 0, err)
	k := slices.IndexFunc(wanted.Instances, func(a *model.Assignment) bool { return a.Name == "test" })
	first := base.ValueOrZero(wanted.Instances[k].FirstBoot)
	fixture.Equal(s.t, "the copied and the new volumes", want, fmt.Sprint(first.CopiedVolumes, first.NewVolumes))
	s.must(s.Fleet.StopInstance(fixture.Ctx, "test"))
}

func (s devSite) restoreAs(name, as string) (*model.VolumeJob, int64, error) {
	return s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: name, As: as, NodeID: new("n1")})
}

func TestKeys_AreReplacedOnceInEachCopy(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.cloneForColleague()
		s.must(s.Backups.BackUpInstance(fixture.Ctx, "test"))
		s.must(s.update("test", "seeded:/seeded"))
		s.wantKeysReplaced("[test-home test-disk] [seeded]")
		s.wantKeysReplaced("[] []")

		s.must(s.restoreAs("dev.root", "test.root"))
		s.wantKeysReplaced("[] []")
		s.must(s.restoreAs("home", "test-home"))
		s.wantKeysReplaced("[test-home] []")

		s.must(s.Restores.RestoreInstance(fixture.Ctx, model.RestoreInstanceInput{ID: "test"})) // from before its first boot
		s.wantKeysReplaced("[test-home test-disk] []")
		s.must(s.Backups.BackUpInstance(fixture.Ctx, "test"))
		s.must(s.Restores.RestoreInstance(fixture.Ctx, model.RestoreInstanceInput{ID: "test"}))
		s.wantKeysReplaced("[] []")

		s.must(s.restoreAs("home", "any"))
		s.must(s.restoreAs("home", "team"))
		update := model.UpdateInstanceInput{ID: "test", Volumes: parseMounts("any:/any team:/team:shared home:/original")}
		update.Acknowledge = []string{"VOLUME_SHARED:home"}
		s.must(s.Fleet.UpdateInstance(fixture.Ctx, update))
		s.wantKeysReplaced("[any] []")
	})
}

func TestKeys_OfACloneFromBeforeTheUpgrade(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.cloneForColleague()
		s.upgrade()
		s.wantKeysReplaced("[] [test-home test-disk]")
		s.must(s.restoreAs("home", "test-home"))
		s.wantKeysReplaced("[test-home] []")
	})
}

func TestKeys_KeepACopyFromAnOlderAgent(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.cloneForColleague()
		s.wantKeysReplaced("[test-home test-disk] []")
		fixture.Commit(t, s.Registry, func(v state.View, w *state.Writes) error {
			n := v.LiveNode("n1").Clone()
			n.Features = slices.DeleteFunc(slices.Clone(n.Features), func(f string) bool { return f == model.FeatureVolumeKeys })
			w.Node(n, "made older")
			return nil
		})
		s.must(s.restoreAs("dev.root", "test.root"))
		fixture.WantText(t, s.try(s.restoreAs("home", "test-home")), "lacks the feature volume-keys")
		s.Has(s.importAs("", "test-home"), "too old to replace the ssh keys")
		s.wantKeysReplaced("[] [test-home]")
		s.must(s.restoreAs("home", "any"))
		fixture.WantText(t, s.try(s.update("test", "any:/any")), "lacks the feature volume-keys")
	})
}

func TestMachine_IsWarnedOfItsPredecessorsBackup(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.backUp()
		in := model.RestoreInstanceInput{ID: "dev", Backup: s.View().VolumeRecord("dev.root").Backups[0].ID}
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.must(s.remove("dev.root"))
		s.must(s.remove("home"))
		s.launchMachine("dev", "home:/home")
		in.IfSameInstance = true
		fixture.WantText(s.t, s.try(s.Restores.RestoreInstance(fixture.Ctx, in)), "an earlier instance dev")
		home := model.RestoreVolumeInput{Name: "home", StopApps: true, IfSameInstance: true}
		home.Backup, home.Alone = s.View().VolumeRecord("home").Backups[0].ID, true
		fixture.WantText(s.t, s.try(s.Restores.RestoreVolume(fixture.Ctx, home)), "an earlier instance dev")
		s.want("dev", "RUNNING dev.root=empty home=empty")
		own := model.RestoreInstanceInput{ID: "dev", Backup: s.backUp(), IfSameInstance: true}
		s.must(s.Restores.RestoreInstance(fixture.Ctx, own))

		in.IfSameInstance = false
		job, _, err := s.Restores.RestoreInstance(fixture.Ctx, in)
		fixture.NoError(s.t, err)
		s.Has(fmt.Sprint(restores.RestoreWarnings(s.View(), job)), "the data of an earlier instance dev")
	})
}

func TestMachine_RestoresItsOwnBackupAfterARebuild(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.backUp()
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.must(s.remove("dev.root"))
		s.launchMachine("dev", "home:/home")
		s.write("dev", "rebuilt")
		s.backUp()
		s.write("dev", "broken")
		root := model.RestoreVolumeInput{Name: "dev.root", StopApps: true}
		fixture.WantText(t, s.try(s.Restores.RestoreVolume(fixture.Ctx, root)), "two volumes have had the name dev.root")
		s.must(s.Restores.RestoreInstance(fixture.Ctx, model.RestoreInstanceInput{ID: "dev", IfSameInstance: true}))
		s.want("dev", "RUNNING dev.root=rebuilt home=rebuilt")
	})
}

// The writers of a volume were accepted once, so their recovery from a node that has left the cluster asks nothing.
func TestMachine_IsRecoveredBesideTheOtherWriterOfItsVolume(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.ApplyRiskyDataApps(t, []string{model.WarnVolumeShared}, fixture.DataApp("db", "home"))
		s.backUp()
		s.must(s.Backups.BackUpVolume(fixture.Ctx, "home"))
		s.Lose(0)
		s.must(s.Fleet.ForgetNode(fixture.Ctx, "n1", model.WarnNodeInUse))
		recoverShop(s.Cluster, t, model.RecoverProjectInput{}, "")

		_, err := s.Restores.RecoverInstance(fixture.Ctx, model.RecoverInstanceInput{ID: "dev", AllowEmpty: true})

		fixture.NoError(t, err)
	})
}

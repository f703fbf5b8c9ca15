package restores_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

const ownKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPuvzYp9dh9IqZBwjWF0egAj8hEJ5EHVO1Cxuxe9XLAA"

// launchWithKeys launches a persistent instance that boots, and returns the warnings of the answer.
func (s devSite) launchWithKeys(name, mounts string, keys ...string) []model.Warning {
	s.t.Helper()
	in := launchOf(name, mounts)
	in.SSHKeys = keys
	return s.launchBooting(in)
}

func (s devSite) launchBooting(in model.LaunchInstanceInput) []model.Warning {
	s.t.Helper()
	s.must(s.Catalog.PutImage(fixture.Ctx, model.Image{Name: "debian", Digest: fixture.Digest("a"), Boot: true}))
	in.Persistent, in.Image = true, "debian"
	launched, _, err := s.Fleet.LaunchInstance(fixture.Ctx, in)
	fixture.NoError(s.t, err)
	defer s.must(nil, 0, nil)
	return s.Seen(fixture.Ctx).InstanceWarnings(launched)
}

func (s devSite) wantOwner(volume, want string) {
	s.t.Helper()
	fixture.Equal(s.t, "the owner of "+volume, want, volumes.OwningMachine(s.View(), volume).Name)
}

func TestTakeover_NeedsAnUnusedVolumeThatIsNamedWritable(t *testing.T) {
	detach := func(s devSite) { s.restartWith("", "home") }
	terminate := func(s devSite) { s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev")) }
	for title, c := range map[string]struct {
		prepare      func(devSite)
		mount, owner string
	}{
		"detached":      {detach, "home:/a", "bob"},
		"left behind":   {terminate, "home:/a", "bob"},
		"read-only":     {detach, "home:/a:ro", "dev"},
		"shared":        {detach, "home:/a:shared", "dev"},
		"still mounted": {func(s devSite) { s.must(s.Fleet.StopInstance(fixture.Ctx, "dev")) }, "home:/a", "dev"},
		"a root":        {terminate, "dev.root:/a", "dev"},
		"used by an app": {func(s devSite) {
			detach(s)
			s.ApplyRiskyDataApps(s.t, []string{model.WarnVolumeShared}, fixture.DataApp("db", "home"))
		}, "home:/a", "dev"},
	} {
		t.Run(title, func(t *testing.T) {
			withDev(t, func(t *testing.T, s devSite) {
				c.prepare(s)
				plan := model.PlanMountsInput{Name: "bob", RootVolume: "bob.root", Volumes: parseMounts(c.mount)}
				planned, err := s.Seen(fixture.Ctx).PlanMounts(plan)
				fixture.NoError(t, err)
				want := fixture.When(c.owner != "bob", "!") + model.WarnVolumeTakenOver
				s.Has(planned, want)
				s.Has(s.launchBooting(asSecondWriter("home", launchOf("bob", c.mount))), want)
				s.wantOwner(plan.Volumes[0].Name, c.owner)
				s.Has(s.warningsAbout("bob"), "!"+model.WarnVolumeTakenOver)
			})
		})
	}
}

func TestTakeover_HappensOnlyOnRequest(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.launchMachine("bob", "home:/home", "VOLUME_SHARED:home")
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev"))
		s.must(s.Fleet.RestartInstance(fixture.Ctx, "bob"))
		s.must(s.update("bob", "home:/home")) // while it runs
		s.must(s.Moves.StartInstance(fixture.Ctx, model.MoveInstanceInput{ID: "bob", To: "n2"}))
		s.ReopenServer(t, fixture.Setup{})
		s.must(s.Fleet.StopInstance(fixture.Ctx, "bob"))
		s.must(s.update("bob", "other:/other"))
		s.wantOwner("home", "dev")
		s.Has(s.warningsAbout("bob"), "any ssh keys in it stay valid")
		s.Has(s.warningsAbout("bob"), "take it over: stop bob, and run muster instance update bob --volume home:/home")

		s.must(s.update("bob", "home:/home", "other"))
		s.want("bob", "STOPPED bob.root=empty home=first VOLUME_TAKEN_OVER")
		s.must(s.Fleet.StartInstance(fixture.Ctx, "bob"))
		s.want("bob", "RUNNING bob.root=empty home=first")
		fixture.WantText(t, s.try(s.relaunch("dev", "")), "now belongs to instance:bob")
	})
}

func TestTakeover_ReplacesOnlyOtherKeys(t *testing.T) {
	for title, c := range map[string]struct{ key, said, replaced string }{
		"other keys":    {colleagueKey, "replaces the ssh keys", "[disk] []"},
		"the same keys": {ownKey, "!ssh keys", "[] []"},
	} {
		t.Run(title, func(t *testing.T) {
			withDev(t, func(t *testing.T, s devSite) {
				s.launchWithKeys("ann", "disk:/disk", ownKey)
				s.must(s.Backups.BackUpInstance(fixture.Ctx, "ann"))
				s.must(s.Fleet.TerminateInstance(fixture.Ctx, "ann"))
				fixture.Commit(t, s.Registry, func(_ state.View, w *state.Writes) error {
					w.Forget(s.named("ann"), "it was terminated long ago")
					return nil
				})
				s.launchWithKeys("test", "", c.key)
				s.must(s.Fleet.StopInstance(fixture.Ctx, "test"))
				s.must(s.update("test", "disk:/disk"))
				s.Has(s.warningsAbout("test"), "test takes over the volume disk from instance ann", c.said)
				s.wantKeysReplaced(c.replaced)
				s.wantKeysReplaced("[] []")

				s.must(s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "disk"})) // the backup of ann
				s.wantOwner("disk", "test")
				s.wantKeysReplaced(c.replaced)
			})
		})
	}
}

func TestTakeover_IsRefusedIfTheAgentWouldLeaveTheKeys(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		s.restartWith("", "home")
		s.launchWithKeys("bob", "", colleagueKey)
		s.must(s.Fleet.StopInstance(fixture.Ctx, "bob"))
		rootCluster(s).dropFeature(0, model.FeatureVolumeKeys)
		fixture.WantText(t, s.try(s.update("bob", "home:/home")), "lacks the feature volume-keys")
		s.wantOwner("home", "dev")
	})
}

func TestTakeover_LeavesTheNewestBackupToARecovery(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.launchMachine("bob", "")
		s.must(s.Backups.BackUpInstance(fixture.Ctx, "bob"))
		s.backUp()
		s.restartWith("", "home")
		s.must(s.Fleet.StopInstance(fixture.Ctx, "bob"))
		s.must(s.update("bob", "home:/home"))
		s.must(s.Fleet.StartInstance(fixture.Ctx, "bob"))
		s.write("bob", "second")
		s.Has(s.restore(), "the volume home was at /home", "--as dev-")
		s.want("bob", "RUNNING bob.root=second home=second")

		s.Lose(0)
		begun, err := s.Restores.RecoverInstance(fixture.Ctx, model.RecoverInstanceInput{ID: "bob"})
		s.must(nil, 0, err)
		s.Has(begun.Warnings, "there is no backup from after the takeover", "no backup has both at one time", "!--backup")
		s.want("bob", "RUNNING bob.root=empty home=first")
		s.wantOwner("home", "bob")
	})
}

func TestClone_DoesNotShareItsOwnCopy(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.restartWith("home:/home:shared")
		s.cloneForColleague()
		s.wantKeysReplaced("[test-home test-disk] []")
	})
}

// Release 0.8.0 has made such clones.
func TestClone_LosesTheKeysWhenItsCopyIsNoLongerShared(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.cloneForColleague()
		s.must(s.update("test", "test-home:/home:shared"))
		s.wantKeysReplaced("[test-disk] []")
		s.must(s.update("test", "test-home:/home"))
		s.wantKeysReplaced("[test-home] []")
	})
}

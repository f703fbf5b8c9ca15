package restores_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func (s devSite) clone(name, node string) (any, int64, error) {
	return s.Restores.CloneInstance(fixture.Ctx, model.CloneInstanceInput{ID: "dev", Name: name, NodeID: &node})
}

func TestClone_HasTheDataAndSettings(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		update := model.UpdateInstanceInput{ID: "dev", MemLimitMB: 300, Restart: model.RestartAlways, Protected: new(true)}
		s.must(s.Fleet.UpdateInstance(fixture.Ctx, update))
		s.must(s.Restores.CloneInstance(fixture.Ctx, model.CloneInstanceInput{ID: "dev", Name: "test"}))
		s.want("test", "RUNNING test.root=first test-home=first")
		dev, i := s.named("dev"), s.named("test")
		fixture.Equal(t, "the settings", []any{dev.NodeUID, 300, model.RestartAlways, dev.Env, false, false},
			[]any{i.NodeUID, i.MemLimitMB, i.Restart(), i.Env, i.UserNamespace, i.Protected})
		fixture.Equal(t, "the starts of the original", 1, int(dev.Generation))

		fixture.WantText(t, s.try(s.clone("test", "n1")), "has the name test")
		s.must(s.Fleet.TerminateInstance(fixture.Ctx, "test"))
		s.must(s.remove("test.root"))
		fixture.WantText(t, s.try(s.clone("test", "n1")), "the volume test-home exists")
		s.must(s.remove("test-home"))
		s.must(s.clone("test", "n2"))
		s.want("test", "RUNNING test.root=first test-home=first")
	})
}

func TestClone_KeepsNesting(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		in := launchOf("builder", "")
		in.Persistent, in.Nesting = true, true
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, in))
		s.must(s.Restores.CloneInstance(fixture.Ctx, model.CloneInstanceInput{ID: "builder", Name: "test"}))
		fixture.Equal(t, "nesting", true, s.named("test").Nesting)
	})
}

func TestClone_WithKeysAvoidsAnAgentThatLeavesThoseInVolumes(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIPuvzYp9dh9IqZBwjWF0egAj8hEJ5EHVO1Cxuxe9XLQz"
		f.dropFeature(0, model.FeatureCloneKeys)
		in := model.CloneInstanceInput{ID: "dev", Name: "test", NodeID: new("n1"), SSHKeys: []string{key}}
		fixture.WantText(t, fixture.ErrOf3(f.Restores.CloneInstance(fixture.Ctx, in)), "lacks the feature clone-keys")
		in.NodeID = nil
		f.must(f.Restores.CloneInstance(fixture.Ctx, in))
		fixture.Equal(t, "its node", f.Machines[1].UID, f.View().Instance("i-2").NodeUID)
		f.must(f.Restores.CloneInstance(fixture.Ctx, model.CloneInstanceInput{ID: "dev", Name: "plain", NodeID: new("n1")}))
	})
}

func TestClone_StaysStoppedWithoutSharedMounts(t *testing.T) {
	withDev(t, func(_ *testing.T, s devSite) {
		s.restartWith("/srv:/mnt")
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "home:/home:shared")))
		s.must(s.clone("test", "n1"))
		s.want("test", "STOPPED test.root=first -home -/srv")
		s.must(s.update("test", "own:/home", "/srv"))
		s.must(s.Fleet.StartInstance(fixture.Ctx, "test"))
		s.want("test", "RUNNING test.root=first own=empty")
	})
}

func TestClone_AtEachStep(t *testing.T) {
	const succeeded, empty = "RUNNING test.root=first test-home=first", " test.root= test-home="
	for name, c := range map[string]struct {
		disturb func(devSite)
		want    string
	}{
		"other requests":          {devSite.wantCloneClaims, succeeded},
		"a restart of the server": {func(s devSite) { s.ReopenServer(s.t, fixture.Setup{}) }, succeeded},
		"the end of the original": {func(s devSite) { s.must(s.Fleet.TerminateInstance(fixture.Ctx, "dev")) }, succeeded},
		"a cancellation":          {func(s devSite) { s.must(s.Operations.Cancel(fixture.Ctx, "clone:i-2")) }, "TERMINATED" + empty},
		"the loss of its node":    {func(s devSite) { s.Lose(1) }, "FAILED" + empty},
		"a failed job": {
			func(s devSite) { s.must(s.Backups.CancelVolumeJob(fixture.Ctx, s.named("test").Root.Cloning.Job)) }, "FAILED" + empty,
		},
	} {
		for _, task := range []model.VolumeTaskKind{model.BackupTask, model.FetchTask} {
			t.Run(name+" during "+string(task), func(t *testing.T) {
				withDev(t, func(t *testing.T, s devSite) {
					s.Disks.Stalled = task
					s.must(s.clone("test", "n2"))
					s.want("test", "PENDING"+empty)
					c.disturb(s)
					s.Disks.Stalled = ""
					s.Advance(10 * time.Second)
					s.want("test", c.want)
					if left := s.Disks.Volumes[s.Machines[1].UID]; c.want != succeeded && len(left) > 0 {
						t.Errorf("volumes on n2 = %v, want none", left)
					}
				})
			})
		}
	}
}

func (s devSite) wantCloneClaims() {
	all, err := s.Operations.List(fixture.Ctx, "")
	if err != nil || len(all) != 1 || all[0].Kind != model.OperationClone {
		s.t.Fatalf("operations = %v (%v), want only the clone", all, err)
	}
	restore := model.RestoreVolumeInput{Name: "home", As: "test-home"}
	fixture.WantText(s.t, s.try(s.Restores.RestoreVolume(fixture.Ctx, restore)), "is being cloned")
	fixture.WantText(s.t, s.try(s.Fleet.TerminateInstance(fixture.Ctx, "test")), "clone:i-2 --cancel")
	fixture.WantCode(s.t, s.try(s.Fleet.LaunchInstance(fixture.Ctx, launchOf("box", "test-home:/home"))), model.NoCapacity)
	fixture.WantCode(s.t, s.try(s.clone("second", "n2")), model.NoCapacity)
}

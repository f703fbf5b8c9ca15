package restores_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestRoot_ARestoreLeavesASharedVolumeAlone(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		other := persistent("other")
		other.Volumes = []model.VolumeMount{{Name: "home", Path: "/home"}}
		f.must(f.Fleet.LaunchInstance(fixture.Ctx, asSecondWriter("home", other)))
		for _, name := range []string{"dev.root", "home"} {
			err := errorOf(f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: name, StopApps: true}))
			fixture.WantText(t, err, "dev and other share home")
		}
		f.must(f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "dev.root", StopApps: true, Alone: true}))
		f.want("RUNNING n1 saved newer")
	})
}

func TestRestore_IgnoresABackupInProgress(t *testing.T) {
	withRoot(t, func(_ *testing.T, f rootCluster) {
		f.Disks.Stalled = model.BackupTask
		f.must(f.Backups.BackUpVolume(fixture.Ctx, "dev.root"))
		f.must(f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "dev.root", StopApps: true}))
		f.unstall()
		f.Advance(20 * time.Second)
		f.want("RUNNING n1 saved saved")
	})
}

func TestRoot_HasAUserNamespaceByDefault(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		fixture.Equal(t, "its user namespace", true, f.dev().UserNamespace)
	})
}

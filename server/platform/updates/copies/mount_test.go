package copies_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A copy deletes its volumes when it ends.
func TestCopy_MountsNoOtherDataWithItsPrefix(t *testing.T) {
	t.Parallel()
	fixture.WithCopiedShop(t, func(t *testing.T, s *fixture.Shop) {
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("RUNNING")
		s.Disks.Volumes[s.Machines[0].UID]["try.found"] = "precious"
		s.Disks.Stalled = model.FetchTask
		s.Must(s.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "shop.data", As: "try.restored"}))
		s.Advance(2 * time.Second)
		for _, volume := range []string{"try.found", "try.restored"} {
			app := fixture.DataApp("tool", volume).App
			app.Project = "try"
			fixture.WantText(t, fixture.ErrOf(s.Apps.DeployApp(fixture.Ctx, app)), "mounts only volumes that it has created")
		}
		s.Disks.Stalled = ""
		s.RemoveTry()
		s.AwaitTry("gone")
		s.Has(s.AllVolumes(), "try.found: precious", "try.restored: saved")
	})
}

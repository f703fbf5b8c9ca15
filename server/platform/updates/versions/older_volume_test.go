package versions_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// fileWithData returns a file whose only service mounts a volume at /data, and which prunes all other services.
func fileWithData(service, volume string) model.ApplyProjectInput {
	in := fixture.ShopFile(service)
	in.Apps[0].App.Volumes = []model.VolumeMount{{Name: volume, Path: "/data"}}
	in.Prune = true
	return in
}

// A file from before a service was renamed together with its volume needs consent, because it returns to older data.
func TestApplyProject_AnOlderFileDoesNotReturnToItsVolumeUnasked(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Up(fileWithData("db", "shop.one"))
		s.Up(fileWithData("postgres", "shop.two"), model.WarnVolumeLeftBehind)
		s.Advance(time.Minute)

		s.Refuses(fileWithData("db", "shop.one"), model.Conflict, "db starts with the older data in the volume shop.one")
	})
}

// After muster down, the present file starts again unasked, but the file from before the renaming still needs consent.
func TestApplyProject_AnOlderFileDoesNotReturnToItsVolumeAfterDown(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Up(fileWithData("db", "shop.one"))
		s.Up(fileWithData("postgres", "shop.two"), model.WarnVolumeLeftBehind)
		s.Down(false, model.ProjectRemoved)
		s.Up(fileWithData("postgres", "shop.two"))
		s.Down(false, model.ProjectRemoved)

		s.Refuses(fileWithData("db", "shop.one"), model.Conflict, "db starts with the older data in the volume shop.one")
	})
}

// A renamed service may take a volume that the project has never used, such as a restored copy.
func TestApplyProject_ARenamedServiceTakesARestoredVolume(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Up(fileWithData("db", "shop.one"))
		s.Disks.Volumes[s.Machines[0].UID]["shop.restored"] = "rows"
		s.Advance(time.Minute)

		s.Up(fileWithData("postgres", "shop.restored"))
	})
}

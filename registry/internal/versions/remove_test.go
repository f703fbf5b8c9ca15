package versions_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestRemoveProject_KeepsTheNamedVolumes(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		remove := func(keep ...string) error {
			_, _, err := s.Versions().Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop", Volumes: true, KeepVolumes: &keep})
			return err
		}
		left := func() []string { return slices.Sorted(maps.Keys(s.Disks.Volumes[s.Machines[0].UID])) }
		s.Up(fixture.ShopFile("db @rows @cache"))
		fixture.WantCode(t, remove("rwos"), model.Invalid)
		fixture.WantCode(t, remove(slices.Repeat([]string{"rows"}, 1001)...), model.Invalid)

		fixture.WantCode(t, remove("rows"), "")
		s.ReopenServer(t, fixture.Setup{})
		s.Reach(model.ProjectRemoved, "")
		fixture.Equal(t, "the volumes", []string{"rows"}, left())
		s.Down(true, "")
		fixture.Equal(t, "the volumes after a removal of all", 0, len(left()))
	})
}

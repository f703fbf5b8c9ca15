package volumes_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A created volume has no node until an app mounts it, can be created again without an error, and can't be removed
// while used.
func TestCreateVolume_GetsItsNodeAtTheFirstUse(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		create := func(name string, want model.Code) {
			_, _, err := f.Registry.Volumes.CreateVolume(fixture.Ctx, model.CreateVolumeInput{Name: name})
			fixture.WantCode(t, err, want)
		}
		remove := func(name string, want model.Code) {
			_, _, err := f.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: name})
			fixture.WantCode(t, err, want)
		}
		list := func() (placed []string) {
			for page := (model.PageInput{First: new(1)}); ; {
				c, err := f.Seen(fixture.Ctx).Volumes(nil, page)
				fixture.NoError(t, err)
				if len(c.Edges) == 0 {
					return placed
				}
				placed = append(placed, fmt.Sprint(c.Edges[0].Node.Name, " ", c.Edges[0].Node.NodeUID != ""))
				page.After = &c.Edges[0].Cursor
			}
		}
		create("a/b", model.Invalid)
		create("v", "")
		create("v", "")
		create("w", "")
		fixture.Equal(t, "the new volumes", []string{"v false", "w false"}, list())
		_, err := f.Apps.DeployApp(fixture.Ctx, fixture.AppFrom("db plain v:/a"))
		fixture.NoError(t, err)
		remove("v", model.Conflict)
		f.Advance(15 * time.Second)
		create("v", "")
		remove("w", "")
		remove("w", model.NotFound)
		fixture.Equal(t, "the volumes after a use and a removal", []string{"v true"}, list())
	})
}

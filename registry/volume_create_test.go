package registry_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestCreateVolume_GetsItsNodeAtTheFirstUse(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		create := func(name string, want model.Code) {
			_, _, err := f.CreateVolume(ctx, model.CreateVolumeInput{Name: name})
			wantCode(t, err, want)
		}
		remove := func(name string, want model.Code) {
			_, _, err := f.RemoveVolume(ctx, model.RemoveVolumeInput{Name: name})
			wantCode(t, err, want)
		}
		list := func() (placed []string) {
			for page := (model.PageInput{First: new(1)}); ; {
				c, err := f.Seen(ctx).Volumes(nil, page)
				wantCode(t, err, "")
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
		same(t, "the new volumes", []string{"v false", "w false"}, list())
		_, err := f.DeployApp(ctx, appFrom("db plain v:/a"))
		wantCode(t, err, "")
		remove("v", model.Conflict)
		f.pass(15 * time.Second)
		create("v", "")
		remove("w", "")
		remove("w", model.NotFound)
		same(t, "the volumes after a use and a removal", []string{"v true"}, list())
	})
}

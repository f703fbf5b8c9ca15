package fleet_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestPruneImages_KeepsWhatCanStillRun(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Put(t, "imported", fixture.Digest("a"))
		for tag := 1; tag <= model.KeptReleases+2; tag++ {
			in := fixture.WebApp(1)
			in.Image = new(f.PutPulled(t, tag))
			f.Runs(in)
		}
		f.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:2"})
		f.PutPulled(t, 99)
		for _, step := range []struct {
			in   model.PruneImagesInput
			want string
		}{
			{model.PruneImagesInput{Plan: true}, "web:1 web:99"},
			{model.PruneImagesInput{OlderThan: time.Minute}, "web:1"},
			{model.PruneImagesInput{Imported: true}, "imported web:99"},
			{model.PruneImagesInput{Imported: true}, ""},
		} {
			images, _, err := f.PruneImages(fixture.Ctx, step.in)
			fixture.NoError(t, err)
			var names []string
			for _, i := range images {
				names = append(names, i.Name)
			}
			fixture.Equal(t, fmt.Sprintf("%+v", step.in), step.want, strings.Join(names, " "))
		}
		_, err := f.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web", Release: 3})
		fixture.NoError(t, err)
	})
}

func TestImages_ExpireOnlyWithARetention(t *testing.T) {
	t.Parallel()
	for _, keep := range []time.Duration{0, 3 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{Opts: registry.Options{KeepImages: keep}})
			w.Put(t, "imported", fixture.Digest("a"))
			w.PutPulled(t, 1)
			time.Sleep(3 * time.Minute)
			w.PutPulled(t, 2)
			time.Sleep(2 * time.Minute)
			for name, stays := range map[string]bool{"imported": true, "web:1": keep == 0, "web:2": true} {
				fixture.Equal(t, name+" stays", stays, w.Image(name) != nil)
			}
		})
	}
}

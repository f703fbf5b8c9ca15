package registry_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

// putPulled stores the image web:TAG as a pull does.
func (w *world) putPulled(t *testing.T, tag int) string {
	name := fmt.Sprint("web:", tag)
	_, _, err := w.PutImage(ctx, model.Image{Name: name, Digest: fmt.Sprintf("sha256:%064d", tag), OCI: &model.OCIImage{
		Reference:     "registry.example/" + name,
		Architectures: []string{runtime.GOARCH},
		Config:        model.ImageConfig{Command: []string{"serve"}},
	}})
	wantCode(t, err, "")
	return name
}

func TestPruneImages_KeepsWhatCanStillRun(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		f.put(t, "imported", digest("a"))
		for tag := 1; tag <= model.KeptReleases+2; tag++ {
			in := webApp(1)
			in.Image = new(f.putPulled(t, tag))
			f.runs(in)
		}
		f.launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:2"})
		f.putPulled(t, 99)
		for _, step := range []struct {
			in   model.PruneImagesInput
			want string
		}{
			{model.PruneImagesInput{Plan: true}, "web:1 web:99"},
			{model.PruneImagesInput{OlderThan: time.Minute}, "web:1"},
			{model.PruneImagesInput{Imported: true}, "imported web:99"},
			{model.PruneImagesInput{Imported: true}, ""},
		} {
			images, _, err := f.PruneImages(ctx, step.in)
			wantCode(t, err, "")
			var names []string
			for _, i := range images {
				names = append(names, i.Name)
			}
			same(t, fmt.Sprintf("%+v", step.in), step.want, strings.Join(names, " "))
		}
		_, err := f.RollbackApp(ctx, model.RollbackAppInput{ID: "web", Release: 3})
		wantCode(t, err, "")
	})
}

func TestImages_ExpireOnlyWithARetention(t *testing.T) {
	t.Parallel()
	for _, keep := range []time.Duration{0, 3 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			w := open(t, setup{opts: registry.Options{KeepImages: keep}})
			w.put(t, "imported", digest("a"))
			w.putPulled(t, 1)
			time.Sleep(3 * time.Minute)
			w.putPulled(t, 2)
			time.Sleep(2 * time.Minute)
			for name, stays := range map[string]bool{"imported": true, "web:1": keep == 0, "web:2": true} {
				same(t, name+" stays", stays, w.Image(name) != nil)
			}
		})
	}
}

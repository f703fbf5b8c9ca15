package registry_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func (w *world) putOCI(t *testing.T, name, digit string, architectures ...string) string {
	t.Helper()
	image := model.Image{Name: name, Digest: "sha256:" + strings.Repeat(digit, 64), OCI: &model.OCIImage{
		Architectures: architectures,
		Config:        model.ImageConfig{Command: []string{"serve"}, Volumes: []string{"/data", "/run/x"}},
	}}
	_, _, err := w.PutImage(ctx, image)
	wantCode(t, err, "")
	return image.Digest
}

func (w *world) joinAs(t *testing.T, id string, features ...string) {
	t.Helper()
	in := nodeInput(id, 4, 4096)
	in.Features = features
	_, err := w.RegisterNode(ctx, in)
	wantCode(t, err, "")
}

func TestLaunch_OfAnOCIImageNeedsItsArchitecture(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	w.joinAs(t, "old")
	w.joinAs(t, "arm", model.FeatureOCIImages, "arch-arm64")
	digest := w.putOCI(t, "web:1", "1", "amd64")
	i := w.launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:1", Queue: true})
	why, err := w.Seen(ctx).PendingBecause(wantStatus(t, w, i.ID, model.Pending), nil)
	if err != nil || len(why) != 2 || !strings.Contains(why[0].Reason+why[1].Reason, "it is arm64") ||
		!strings.Contains(why[0].Reason+why[1].Reason, "lacks the feature oci-images") {
		t.Fatalf("it waits because of %+v, %v", why, err)
	}
	w.putOCI(t, "web:1", "2", "amd64", "arm64") // another version: the instance keeps its own
	wantStatus(t, w, i.ID, model.Pending)
	w.putOCI(t, "web:1", "1", "amd64", "arm64")
	if i = wantStatus(t, w, i.ID, model.Provisioning); i.ImageDigest != digest {
		t.Errorf("it has the digest %s", i.ImageDigest)
	}
	w.joinAs(t, "pc", model.FeatureOCIImages, "arch-amd64")
	if got := strings.Join(w.Architectures(), " "); got != "amd64 arm64" {
		t.Errorf("a pull would fetch %s", got)
	}
	requireSameOnDisk(t, w)
}

func TestLaunch_ANameWinsOverAReference(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	w.joinAs(t, "pc", model.FeatureOCIImages, "arch-amd64")
	w.putOCI(t, "minimal:latest", "1", "amd64")
	w.putOCI(t, "web:latest", "2", "amd64")
	gets := func(image, want string) {
		t.Helper()
		if i := w.launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: image}); i.BaseImage != want {
			t.Errorf("%s is %s, want %s", image, i.BaseImage, want)
		}
	}
	gets("minimal", "minimal")
	gets("web", "web:latest")
	w.putOCI(t, "web", "3", "amd64")
	gets("web", "web")
	gets("library/web", "web:latest")
}

func TestLaunch_NeverSharesTheVolumeOfAnImage(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	w.joinAs(t, "pc", model.FeatureOCIImages, "arch-amd64")
	w.putOCI(t, "db", "1", "amd64")
	in := model.LaunchInstanceInput{Type: model.Nano, Image: "db", Name: "db"}
	first := w.launch(t, in)
	if len(first.Volumes) != 1 || first.Volumes[0].Name != "db-data" {
		t.Errorf("it has %v", first.Volumes)
	}
	_, _, err := w.LaunchInstance(ctx, in)
	wantText(t, err, "the volume db-data, which instance i-1 uses")
	_, _, err = w.TerminateInstance(ctx, first.ID)
	wantCode(t, err, "")
	_, _, err = w.LaunchInstance(ctx, in)
	wantText(t, err, "the volume db-data still belongs to instance i-1")
}

package fleet_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func joinAs(w *fixture.Server, t *testing.T, id string, features ...string) {
	t.Helper()
	in := fixture.NodeInput(id, 4, 4096)
	in.Features = features
	_, err := w.RegisterNode(fixture.Ctx, in)
	fixture.NoError(t, err)
}

func TestLaunch_OfAnOCIImageNeedsItsArchitecture(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	joinAs(w, t, "old")
	joinAs(w, t, "arm", model.FeatureOCIImages, "arch-arm64")
	digest := w.PutOCI(t, "web:1", "1", "amd64")
	i := w.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:1", Queue: true})
	why, err := w.Seen(fixture.Ctx).PendingBecause(fixture.WantStatus(t, w, i.ID, model.Pending), nil)
	if err != nil || len(why) != 2 || !strings.Contains(why[0].Reason+why[1].Reason, "it is arm64") ||
		!strings.Contains(why[0].Reason+why[1].Reason, "lacks the feature oci-images") {
		t.Fatalf("it waits because of %+v, %v", why, err)
	}
	w.PutOCI(t, "web:1", "2", "amd64", "arm64") // another version: the instance keeps its own
	fixture.WantStatus(t, w, i.ID, model.Pending)
	w.PutOCI(t, "web:1", "1", "amd64", "arm64")
	if i = fixture.WantStatus(t, w, i.ID, model.Provisioning); i.ImageDigest != digest {
		t.Errorf("it has the digest %s", i.ImageDigest)
	}
	joinAs(w, t, "pc", model.FeatureOCIImages, "arch-amd64")
	if got := strings.Join(w.Architectures(), " "); got != "amd64 arm64" {
		t.Errorf("a pull would fetch %s", got)
	}
	fixture.RequireSameOnDisk(t, w)
}

func TestLaunch_ANameWinsOverAReference(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	joinAs(w, t, "pc", model.FeatureOCIImages, "arch-amd64")
	w.PutOCI(t, "minimal:latest", "1", "amd64")
	w.PutOCI(t, "web:latest", "2", "amd64")
	gets := func(image, want string) {
		t.Helper()
		if i := w.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: image}); i.BaseImage != want {
			t.Errorf("%s is %s, want %s", image, i.BaseImage, want)
		}
	}
	gets("minimal", "minimal")
	gets("web", "web:latest")
	w.PutOCI(t, "web", "3", "amd64")
	gets("web", "web")
	gets("library/web", "web:latest")
}

func TestLaunch_NeverSharesTheVolumeOfAnImage(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	joinAs(w, t, "pc", model.FeatureOCIImages, "arch-amd64")
	w.PutOCI(t, "db", "1", "amd64")
	in := model.LaunchInstanceInput{Type: model.Nano, Image: "db", Name: "db"}
	first := w.Launch(t, in)
	if len(first.Volumes) != 1 || first.Volumes[0].Name != "db-data" {
		t.Errorf("it has %v", first.Volumes)
	}
	_, _, err := w.LaunchInstance(fixture.Ctx, in)
	fixture.WantText(t, err, "the volume db-data, which instance i-1 uses")
	_, _, err = w.TerminateInstance(fixture.Ctx, first.ID)
	fixture.NoError(t, err)
	_, _, err = w.LaunchInstance(fixture.Ctx, in)
	fixture.WantText(t, err, "the volume db-data still belongs to instance i-1")
}

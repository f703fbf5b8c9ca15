package fleet_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An OCI image runs only on a node whose agent supports such images, and whose architecture the image has. A queued
// instance waits until its own version of the image has that architecture.
func TestLaunchInstance_OCIImageNeedsANodeOfItsArchitecture(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "arm", Features: []string{model.FeatureOCIImages, "arch-arm64"}})
	joinNode(t, server, nodeSpec{ID: "old", Features: nil})
	putOCIImage(t, server, ociImage{Name: "web:1", Digest: digestA, Architectures: []string{"amd64"}})

	instance := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:1", Queue: true})

	pending := fixture.WantStatus(t, server, instance.ID, model.Pending)
	refusals, err := server.Seen(fixture.Ctx).PendingBecause(pending, nil)
	fixture.NoError(t, err)
	if len(refusals) != 2 {
		t.Fatalf("refusals = %+v, want one for each node", refusals)
	}
	if arm := refusals[0]; !strings.Contains(arm.Reason, "it is arm64") {
		t.Errorf("the ARM node refuses with %q, want it to name its architecture", arm.Reason)
	}
	if old := refusals[1]; !strings.Contains(old.Reason, "lacks the feature oci-images") {
		t.Errorf("the old node refuses with %q, want it to name the missing feature", old.Reason)
	}

	// Another version of the tag does not help, because the instance keeps the digest of its launch.
	putOCIImage(t, server, ociImage{Name: "web:1", Digest: digestB, Architectures: []string{"amd64", "arm64"}})
	fixture.WantStatus(t, server, instance.ID, model.Pending)

	// The instance's own version gains arm64, so the ARM node can run it.
	putOCIImage(t, server, ociImage{Name: "web:1", Digest: digestA, Architectures: []string{"amd64", "arm64"}})
	placed := fixture.WantStatus(t, server, instance.ID, model.Provisioning)
	fixture.Equal(t, "digest", digestA, placed.ImageDigest)
	fixture.RequireSameOnDisk(t, server)
}

// A pull fetches an image for the architectures of the nodes, which Architectures lists in sorted order.
func TestArchitectures_AreThoseOfTheNodes(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})

	joinNode(t, server, nodeSpec{ID: "old", Features: nil}) // names no architecture
	joinNode(t, server, nodeSpec{ID: "arm", Features: []string{model.FeatureOCIImages, "arch-arm64"}})
	joinNode(t, server, nodeSpec{ID: "pc", Features: []string{model.FeatureOCIImages, "arch-amd64"}})

	fixture.Equal(t, "architectures", []string{"amd64", "arm64"}, server.Catalog.Architectures())
}

// The image "web" can be short for the OCI reference web:latest. An image with exactly the given name wins over that.
func TestLaunchInstance_PrefersAnExactImageNameToAnOCIReference(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{
		ID:       "n1",
		Features: []string{model.FeatureOCIImages, model.FeatureUserNamespace, "arch-amd64"},
		Images:   []string{"minimal"},
	})
	amd64 := []string{"amd64"}
	putOCIImage(t, server, ociImage{Name: "minimal:latest", Digest: digestA, Architectures: amd64})
	putOCIImage(t, server, ociImage{Name: "web:latest", Digest: digestB, Architectures: amd64})
	imageChosenFor := func(name string) string {
		return server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: name}).BaseImage
	}

	fixture.Equal(t, "minimal, which the node has", "minimal", imageChosenFor("minimal"))
	fixture.Equal(t, "web, while no image has that name", "web:latest", imageChosenFor("web"))

	putOCIImage(t, server, ociImage{Name: "web", Digest: digestC, Architectures: amd64})
	fixture.Equal(t, "web, once an image has that name", "web", imageChosenFor("web"))
	fixture.Equal(t, "library/web, which is only a reference", "web:latest", imageChosenFor("library/web"))
}

// An instance gets a volume, named after it, for the data directory that its image declares. A second instance of the
// same name would write into that volume, so it is refused, also while the first is being terminated.
func TestLaunchInstance_NeverSharesTheVolumeOfAnImage(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: []string{model.FeatureOCIImages, "arch-amd64"}})
	putOCIImage(t, server, ociImage{
		Name:          "postgres",
		Digest:        digestA,
		Architectures: []string{"amd64"},
		Volumes:       []string{"/data", "/run/postgres"}, // what is below /run needs no volume
	})
	input := model.LaunchInstanceInput{Type: model.Nano, Image: "postgres", Name: "db"}
	first := server.Launch(t, input)
	if len(first.Volumes) != 1 || first.Volumes[0].Name != "db-data" {
		t.Errorf("volumes = %v, want only db-data", first.Volumes)
	}

	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, input)
	fixture.WantText(t, err, "the volume db-data, which instance "+string(first.ID)+" uses")

	_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, first.ID)
	fixture.NoError(t, err)
	_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, input)
	fixture.WantText(t, err, "the volume db-data still belongs to instance "+string(first.ID))
}

type ociImage struct {
	Name, Digest  string
	Architectures []string
	Volumes       []string // the directories that the image declares as volumes
}

// putOCIImage stores an OCI image on the server.
func putOCIImage(t *testing.T, server *fixture.Server, image ociImage) {
	t.Helper()
	_, _, err := server.Catalog.PutImage(fixture.Ctx, model.Image{
		Name:   image.Name,
		Digest: image.Digest,
		OCI: &model.OCIImage{
			Architectures: image.Architectures,
			Config:        model.ImageConfig{Command: []string{"serve"}, Volumes: image.Volumes},
		},
	})
	fixture.NoError(t, err)
}

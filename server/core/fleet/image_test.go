package fleet_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The digests of three different images, or of three versions of one.
const (
	digestA = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	digestB = "sha256:bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	digestC = "sha256:cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"
)

// Importing the same image again changes nothing. Another digest under the name replaces the image, and both that and
// the change log survive a restart of the server.
func TestPutImage_StoresOneChangeForEachNewDigest(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	first := importImage(t, server, "web", digestA)

	repeated := importImage(t, server, "web", digestA)
	fixture.Equal(t, "revision after the same import", first.Revision, repeated.Revision)

	replaced := importImage(t, server, "web", digestB)
	server.Stop()
	server = fixture.Open(t, setup)
	fixture.Equal(t, "the image after a restart", replaced, server.Catalog.Image("web"))
	changes := changesOf(t, server, "image/web")
	if len(changes) != 2 {
		t.Fatalf("changes = %+v, want the first import and the replacement", changes)
	}
	fixture.Equal(t, "reason of the replacement", "imported anew", changes[1].Reason)
	fixture.Equal(t, "revision before the replacement", first.Revision, changes[1].PreviousRevision)
}

// The name of an image must not be a path, and its digest must be a whole SHA-256.
func TestPutImage_RefusesInvalidNamesAndDigests(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})

	_, _, err := server.Catalog.PutImage(fixture.Ctx, model.Image{Name: "../web", Digest: digestA})
	fixture.WantCode(t, err, model.Invalid)

	_, _, err = server.Catalog.PutImage(fixture.Ctx, model.Image{Name: "web", Digest: "sha256:abc"})
	fixture.WantCode(t, err, model.Invalid)
}

// Concurrent imports under one name are all logged, and the last one in the log is the one that stays.
func TestPutImage_TheLastOfConcurrentImportsWins(t *testing.T) {
	t.Parallel()
	const imports = 16
	server := fixture.Open(t, fixture.Setup{})

	var importing sync.WaitGroup
	for number := range imports {
		importing.Go(func() { importImage(t, server, "web", fmt.Sprintf("sha256:%064x", number)) })
	}
	importing.Wait()

	changes := changesOf(t, server, "image/web")
	if len(changes) != imports {
		t.Fatalf("%d changes, want %d", len(changes), imports)
	}
	fixture.Equal(t, "revision of the image", changes[imports-1].Revision, server.Catalog.Image("web").Revision)
}

// Images are listed in the order of their names, and a cursor continues the list.
func TestImages_AreListedByNameInPages(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	importImage(t, server, "web", digestA)
	importImage(t, server, "base", digestB)

	first, err := server.Seen(fixture.Ctx).Images(model.PageInput{First: new(1)})
	fixture.NoError(t, err)
	if len(first.Edges) != 1 || first.Edges[0].Node.Name != "base" || !first.PageInfo.HasNextPage {
		t.Fatalf("first page = %+v, want base and a next page", first)
	}
	fixture.Equal(t, "total count", 2, first.TotalCount())

	second, err := server.Seen(fixture.Ctx).Images(model.PageInput{First: new(1), After: first.PageInfo.EndCursor})
	fixture.NoError(t, err)
	if len(second.Edges) != 1 || second.Edges[0].Node.Name != "web" || second.PageInfo.HasNextPage {
		t.Errorf("second page = %+v, want web and no next page", second)
	}
}

// Removing an image succeeds once. After that, its name is not found.
func TestRemoveImage_DeletesTheName(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	importImage(t, server, "web", digestA)

	_, usedBy, _, err := server.Catalog.RemoveImage(fixture.Ctx, "web")
	fixture.NoError(t, err)
	fixture.Equal(t, "instances that use the image", 0, usedBy)

	_, _, _, err = server.Catalog.RemoveImage(fixture.Ctx, "web")
	fixture.WantCode(t, err, model.NotFound)
}

// An instance keeps the digest that its image had at the launch, even if the image is replaced and then removed.
func TestImages_AnInstanceKeepsTheVersionOfItsLaunch(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Images: []string{"minimal"}})
	launchWeb := model.LaunchInstanceInput{Type: model.Nano, Image: "web"}
	importImage(t, server, "web", digestA)
	older := server.Launch(t, launchWeb)
	importImage(t, server, "web", digestB)
	newer := server.Launch(t, launchWeb)
	local := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"}) // from the node's own disk
	fixture.Equal(t, "digest of the older instance", digestA, older.ImageDigest)
	fixture.Equal(t, "digest of the newer instance", digestB, newer.ImageDigest)
	fixture.Equal(t, "digest for an image of the node", "", local.ImageDigest)

	// After the removal, nothing new can be launched from the image.
	_, usedBy, _, err := server.Catalog.RemoveImage(fixture.Ctx, "web")
	fixture.NoError(t, err)
	fixture.Equal(t, "instances that use the newest version", 1, usedBy)
	_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, launchWeb)
	fixture.WantCode(t, err, model.Invalid)

	// The older instance still restarts with its own version.
	restarted, _, err := server.Fleet.RestartInstance(fixture.Ctx, older.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "digest after a restart", digestA, restarted.ImageDigest)
	assigned, err := server.NodeSync.Assignments(t.Context(), node.UID, node.Incarnation)
	fixture.NoError(t, err)
	if len(assigned.Instances) != 3 || assigned.Instances[0].ImageDigest != digestA {
		t.Errorf("assignments = %+v, want three, and the first with its old digest", assigned.Instances)
	}
}

// The server needs the archive of a removed image until the node confirms that the last instance of it is gone.
// ImageDigests lists the versions whose archives are needed.
func TestImageDigests_HasAVersionUntilItsInstanceIsGone(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Images: []string{"minimal"}})
	importImage(t, server, "web", digestA)
	older := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web"})
	importImage(t, server, "web", digestB)
	newer := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web"})
	local := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal"}) // needs no archive
	bothVersions := map[string]bool{digestA: true, digestB: true}

	_, _, _, err := server.Catalog.RemoveImage(fixture.Ctx, "web")
	fixture.NoError(t, err)
	fixture.Equal(t, "needed after the removal", bothVersions, server.Catalog.ImageDigests())

	_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, older.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "needed while the older instance terminates", bothVersions, server.Catalog.ImageDigests())

	// The report lacks the older instance, which confirms its termination.
	node.sendReport(t,
		instanceReport{ID: newer.ID, Status: model.Running},
		instanceReport{ID: local.ID, Status: model.Running})
	fixture.Equal(t, "needed after the older instance is gone", map[string]bool{digestB: true}, server.Catalog.ImageDigests())
}

// A launch from a missing image is refused, unless it may queue. The import of the image then places the instance.
func TestPutImage_PlacesInstancesThatWaitForTheImage(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Images: []string{"minimal"}}) // nobody has the image web
	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "web"})
	fixture.WantCode(t, err, model.Invalid)
	queued := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web", Queue: true})
	fixture.Equal(t, "status before the import", model.Pending, queued.Status)
	fixture.Equal(t, "digest before the import", "", queued.ImageDigest)

	importImage(t, server, "web", digestA)

	placed := fixture.WantStatus(t, server, queued.ID, model.Provisioning)
	fixture.Equal(t, "digest after the import", digestA, placed.ImageDigest)
}

// While a node fetches the image of an instance, the instance shows the node's reason, and loses it once it runs.
func TestImages_AnInstanceShowsThatItsImageIsBeingPulled(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	importImage(t, server, "web", digestA)
	id := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web"}).ID

	node.sendReport(t, instanceReport{
		ID:          id,
		Status:      model.Provisioning,
		Reason:      "pulling image web",
		ImageDigest: digestA,
	})
	pulling := fixture.WantStatus(t, server, id, model.Provisioning)
	fixture.Equal(t, "reason during the pull", "pulling image web", pulling.StatusReason)

	node.sendReport(t, instanceReport{ID: id, Status: model.Running, ImageDigest: digestA})
	running := fixture.WantStatus(t, server, id, model.Running)
	fixture.Equal(t, "reason after the start", "", running.StatusReason)
}

// A node reports an image that it has fetched from the server with its name and digest. Only the digest counts: the
// node has that content under any name, but has no image of its own (one without a digest) with the reported name.
func TestImages_ANodeHasAFetchedImageByItsDigest(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})

	_, _, err := server.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID:         node.UID,
		Incarnation: node.Incarnation,
		Sequence:    1,
		Images:      []string{"minimal", model.ImageRef("web", digestA)},
	})
	fixture.NoError(t, err)

	const noDigest = ""
	fixture.Equal(t, "has the digest under another name", true, server.View().LiveNode("n1").HasImage("other", digestA))
	fixture.Equal(t, "has a local image web", false, server.View().LiveNode("n1").HasImage("web", noDigest))
}

// An operator can adopt a container that this server has not launched. The instance then has the digest that its node
// has reported, because its disk is based on that image.
func TestAdoptInstance_KeepsTheReportedImageDigest(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1"})
	_, _, err := server.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID:         node.UID,
		Incarnation: node.Incarnation,
		Sequence:    1,
		Epoch:       server.Insight.ServerInfo().Epoch,
		Instances: []model.InstanceReportInput{{
			Machine:     "other-i-7-1",
			Epoch:       "another", // identifies the database that has launched it, which is not this server's
			ID:          "i-7",
			Generation:  1,
			Status:      model.Running,
			BaseImage:   "web",
			ImageDigest: digestA,
			CPULimit:    25,
			MemLimitMB:  nanoMB,
		}},
	})
	fixture.NoError(t, err)

	adopted, _, err := server.Fleet.AdoptInstance(fixture.Ctx, "i-1") // the server has given the container its next free id

	fixture.NoError(t, err)
	fixture.Equal(t, "digest", digestA, adopted.ImageDigest)
}

// importImage stores a system image on the server.
func importImage(t *testing.T, server *fixture.Server, name, digest string) *model.Image {
	t.Helper()
	return server.Put(t, name, digest)
}

// changesOf returns the entries of the change log for an object, oldest first.
func changesOf(t *testing.T, server *fixture.Server, objectID string) (changes []*model.Change) {
	t.Helper()
	page, err := server.Insight.Changes(fixture.Ctx, nil, &objectID, nil)
	fixture.NoError(t, err)
	for _, edge := range page.Edges {
		changes = append(changes, edge.Node)
	}
	return changes
}

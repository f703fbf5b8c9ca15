package apps_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Pruning removes only images that no instance uses, and that no app can roll back to. An imported image is removed
// only on request.
func TestPruneImages_KeepsImagesThatCanStillRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nodeMemoryMB, replicas = 4096, 1
		cluster := fixture.NewCluster(t, nodeMemoryMB)
		cluster.Put(t, "imported", fixture.Digest("a"))
		// The app runs web:1, web:2 and so on, 3 s apart. In the end, it can no longer roll back to those first two.
		for tag := 1; tag <= model.KeptReleases+2; tag++ {
			app := fixture.WebApp(replicas)
			app.Image = new(cluster.PutPulled(t, tag))
			cluster.MustDeploy(app)
			cluster.Advance(3 * time.Second)
			fixture.Equal(t, "status of the app", model.AppRunning, cluster.Seen(fixture.Ctx).App("web").Status)
		}
		cluster.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "web:2"}) // keeps web:2 in use
		justPulled := cluster.PutPulled(t, 99)                                         // web:99, which nothing uses

		// Plan only lists what would be removed.
		pruned := pruneImages(t, cluster.Server, model.PruneImagesInput{Plan: true})
		fixture.Equal(t, "planned, but not removed", []string{"web:1", justPulled}, pruned)

		pruned = pruneImages(t, cluster.Server, model.PruneImagesInput{OlderThan: 10 * time.Second})
		fixture.Equal(t, "removed with a minimum age", []string{"web:1"}, pruned)

		pruned = pruneImages(t, cluster.Server, model.PruneImagesInput{Imported: true})
		fixture.Equal(t, "removed with imported images", []string{"imported", justPulled}, pruned)

		pruned = pruneImages(t, cluster.Server, model.PruneImagesInput{Imported: true})
		fixture.Equal(t, "removed by a repetition", nil, pruned)

		// The image of the oldest kept release has survived, so a rollback to it works.
		const oldestKeptRelease = 3
		_, err := cluster.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web", Release: oldestKeptRelease})
		fixture.NoError(t, err)
	})
}

// pruneImages returns the names of the images that PruneImages selects.
func pruneImages(t *testing.T, server *fixture.Server, input model.PruneImagesInput) (names []string) {
	t.Helper()
	images, _, err := server.Catalog.PruneImages(fixture.Ctx, input)
	fixture.NoError(t, err)
	for _, image := range images {
		names = append(names, image.Name)
	}
	return names
}

package apps_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// An update moves an app off its database file, and lets its replicas overlap. If the app returns to the release with
// that file, its replicas must stop first again.
func TestSurge_EndsWhenAnAppReturnsToItsData(t *testing.T) {
	t.Parallel()
	uploads, database := model.VolumeMount{Name: "uploads", Path: "/up"}, model.VolumeMount{Name: "rows", Path: "/db"}
	for _, c := range []struct {
		name      string
		volumes   []model.VolumeMount // of the update
		fails     bool                // or it is rolled back
		wantSurge int
	}{
		{name: "a failure without volumes", volumes: []model.VolumeMount{}, fails: true},
		{name: "a failure without one volume", volumes: []model.VolumeMount{uploads}, fails: true},
		{name: "a rollback", volumes: []model.VolumeMount{uploads}},
		{name: "a rollback to the same volumes", volumes: []model.VolumeMount{uploads, database}, wantSurge: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
				first := fixture.WebApp(1)
				first.Volumes = []model.VolumeMount{uploads, database}
				f.Runs(first)
				update := model.DeployAppInput{Env: model.Map{"A": "b"}}
				update.Acknowledge = []string{model.WarnVolumeLeftBehind}
				update.Volumes, update.Surge = c.volumes, new(1)

				if c.fails {
					failLaunches(f, "n1")
					f.MustDeploy(update)
					f.Advance(10 * time.Second)
				} else {
					f.Runs(update)
					fixture.NoError(t, fixture.ErrOf(f.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web"})))
				}

				app := f.Seen(fixture.Ctx).App("web")
				fixture.Equal(t, "the target release", 1, app.TargetRelease)
				fixture.Equal(t, "the surge", c.wantSurge, app.Rollout.Surge)
			})
		})
	}
}

// A surge that was chosen for shared files doesn't apply to a volume that the app gets later.
func TestSurge_EndsWhenAnAppGetsMoreData(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		uploads := model.VolumeMount{Name: "uploads", Path: "/up", Shared: true}
		first := fixture.WebApp(1)
		first.Volumes, first.Surge = []model.VolumeMount{uploads}, new(1)
		f.Runs(first)
		var update model.DeployAppInput
		update.Volumes = []model.VolumeMount{uploads, {Name: "rows", Path: "/db"}}

		fixture.Equal(t, "the surge", 0, f.MustDeploy(update).App.Rollout.Surge)
	})
}

package volumes_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A plan says what happens to the volume at each path, and the deployment does the same or refuses with the plan's
// risks.
func TestPlanApp_NamesTheVolumeOfEachPath(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for name, c := range map[string]struct{ before, next, want string }{
		"new":                {"other plain", "db data v:/v", "v:/v NEW, db-1-data:/data NEW"},
		"kept":               {"db plain v:/data", "db data v:/data", "v:/data KEPT"},
		"named":              {"db data", "db data db-1-data:/data", "db-1-data:/data KEPT"},
		"another project":    {"a/db plain v:/data", "b/db data v:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"the same project":   {"a/db data v:/data", "a/two data v:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"a second database":  {"a/db data v:/data", "b/db data v:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"shared on purpose":  {"a/db data v:/data", "b/db data v:/data:shared", "v:/data SHARED a/db"},
		"a reader":           {"db data v:/data", "web data v:/data:ro", "v:/data SHARED db"},
		"a foreign reader":   {"a/db data v:/data", "b/db data v:/data:ro", "v:/data SHARED a/db, VOLUME_SHARED"},
		"two replicas":       {"db plain v:/v", "db plain v:/v x2", "v:/v SHARED, VOLUME_SHARED"},
		"one replica less":   {"db data x2", "db data", "db-1-data:/data KEPT, db-2-data:/data LEFT_BEHIND"},
		"a moved VOLUME":     {"db data-db", "db data", "db-1-data:/data NEW, db-1-data-db:/data/db LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"acknowledged":       {"db data", "db plain VOLUME_LEFT_BEHIND", "db-1-data:/data LEFT_BEHIND"},
		"another path":       {"db plain v:/a", "db plain v:/b", "v:/b KEPT, v:/a LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"mounted over":       {"db data", "db data v:/data", "v:/data NEW, db-1-data:/data LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"mounted inside":     {"db data", "db data v:/data/x", "v:/data/x NEW, db-1-data:/data KEPT, VOLUME_HIDDEN"},
		"/tmp":               {"other plain", "web tmp", ":/tmp TEMPORARY"},
		"declared temporary": {"db data", "db data /data", ":/data TEMPORARY, db-1-data:/data LEFT_BEHIND, VOLUME_LEFT_BEHIND"},
		"a migration":        {"db data", "db data migrate", "db-1-data:/data KEPT"},
		"a migration of two": {"db data", "db data migrate x2", "db-1-data:/data KEPT, db-2-data:/data NEW, VOLUME_NOT_MIGRATED"},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
				f.DeployText(c.before)
				plan, err := f.PlanApp(fixture.Ctx, fixture.AppFrom(c.next))
				fixture.NoError(t, err)
				fixture.Equal(t, "the plan", c.want, fixture.OutcomeText(plan.Volumes, plan.Warnings))
				d, err := f.Apps.DeployApp(fixture.Ctx, fixture.AppFrom(c.next))
				if len(plan.Warnings) > 0 && plan.Warnings[0].Risk != "" {
					fixture.Equal(t, "the refused risks", plan.Warnings, model.RisksOf(err))
					return
				}
				fixture.NoError(t, err)
				fixture.Equal(t, "the result", c.want, fixture.OutcomeText(d.Volumes, d.Warnings))
			})
		})
	}
}

// A rollback, a scaling and a deployment after a removal also say which volumes are shared or left behind.
func TestWarnings_OfOtherChanges(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		f.DeployText("db data-db")
		f.DeployText("db data VOLUME_LEFT_BEHIND")
		rollback := model.RollbackAppInput{ID: "db"}
		wantRisk(t, fixture.ErrOf(f.Apps.RollbackApp(fixture.Ctx, rollback)), "VOLUME_LEFT_BEHIND:db-1-data")
		rollback.Acknowledge = []string{model.WarnVolumeLeftBehind}
		d, err := f.Apps.RollbackApp(fixture.Ctx, rollback)
		fixture.NoError(t, err)
		fixture.Equal(t, "the rollback", "db-1-data-db:/data/db KEPT, db-1-data:/data LEFT_BEHIND, NEWER_DATA", fixture.OutcomeText(d.Volumes, d.Warnings))

		f.DeployText("web plain v:/v")
		scaling := model.ScaleAppInput{ID: "web", Replicas: 2, Acknowledge: []string{model.WarnVolumeShared}}
		d, err = f.Apps.ScaleApp(fixture.Ctx, scaling)
		fixture.NoError(t, err)
		fixture.Equal(t, "the scaling", "v:/v SHARED", fixture.OutcomeText(d.Volumes, d.Warnings))
		f.DeployText("web plain v:/v:shared")
		d, err = f.Apps.ScaleApp(fixture.Ctx, model.ScaleAppInput{ID: "web", Replicas: 2})
		fixture.NoError(t, err)
		fixture.Equal(t, "after the acknowledgement", "v:/v SHARED", fixture.OutcomeText(d.Volumes, d.Warnings))
		fixture.Equal(t, "the release", 1, d.App.LatestRelease)

		launch := naming("v")
		launch.Acknowledge = []string{model.WarnVolumeShared}
		f.Launch(t, launch)
		f.DeployText("web plain v:/v")
		f.Has(f.Explain("web"), "web writes to the same files in the volume v as instance i-", "give the other writer")

		_, _, err = f.RemoveApp(fixture.Ctx, "db")
		fixture.NoError(t, err)
		f.Advance(30 * time.Second)
		for text, want := range map[string]string{
			"db data":                "db-1-data:/data KEPT",
			"db data new:/data":      "new:/data NEW, VOLUME_LEFT_BEHIND",
			"x data db-1-data:/data": "db-1-data:/data KEPT, VOLUME_SHARED",
		} {
			plan, err := f.PlanApp(fixture.Ctx, fixture.AppFrom(text))
			fixture.NoError(t, err)
			fixture.Equal(t, text+" after the removal of db", want, fixture.OutcomeText(plan.Volumes, plan.Warnings))
		}
	})
}

// The beforeDeploy command of an app with one replica mounts that replica's volume.
func TestBeforeDeploy_HasTheVolumeOfTheOnlyReplica(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		f.DeployText("db data")
		f.DeployText("db data migrate")
		job := f.Apps.ReplicasOf(f.Seen(fixture.Ctx).App("db"))[0]
		fixture.Equal(t, "the service", "db-before-deploy", job.Name)
		fixture.Equal(t, "its mounts", []model.VolumeMount{{Name: "db-1-data", Path: "/data"}}, f.View().AnyInstance(job.InstanceID).Volumes)
	})
}

// A volume belongs to the app that mounted it first, and can be removed only by force while its apps are stopped.
func TestVolume_BelongsToItsFirstAppAlsoWhileStopped(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		f.DeployText("older plain")
		f.DeployText("db plain v:/v")
		f.DeployText("older plain v:/v:shared")
		for _, id := range []model.AppID{"db", "older"} {
			_, _, err := f.StopApp(fixture.Ctx, id)
			fixture.NoError(t, err)
		}
		f.Advance(15 * time.Second)
		o := &model.Volume{Name: "v"}
		fixture.Equal(t, "the owner", "db", f.Seen(fixture.Ctx).VolumeOwner(o))
		users, err := f.Seen(fixture.Ctx).LinkedApps(model.LinkSource{Volume: o}, model.PageInput{})
		fixture.NoError(t, err)
		fixture.Equal(t, "the number of apps", 2, len(users.Edges))
		_, _, err = f.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "v"})
		fixture.WantCode(t, err, model.Conflict)
		_, _, err = f.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "v", Force: true})
		fixture.NoError(t, err)
	})
}

// An app with the first defaults still gets a volume for its image's /tmp, and its beforeDeploy gets no replica's
// volume.
func TestApp_FromBeforeTheUpgradeKeepsItsDefaults(t *testing.T) {
	t.Parallel()
	fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
		f.DeployText("web plain")
		fixture.NoError(t, fixture.UseFirstDefaults(fixture.Ctx, f.Registry, "web"))
		for text, want := range map[string]string{
			"web tmp":          "web-1-tmp:/tmp NEW",
			"web tmp /tmp":     ":/tmp TEMPORARY",
			"web data migrate": "web-1-data:/data NEW, VOLUME_NOT_MIGRATED",
		} {
			plan, err := f.PlanApp(fixture.Ctx, fixture.AppFrom(text))
			fixture.NoError(t, err)
			fixture.Equal(t, text, want, fixture.OutcomeText(plan.Volumes, plan.Warnings))
		}
	})
}

// Deploying a removed app again on its volume warns that the volume is no longer backed up, unless BackupEvery is set.
func TestWarnings_OfBackupsThatEndWithTheirApp(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		_, _, err := f.RemoveApp(fixture.Ctx, "web")
		fixture.NoError(t, err)
		f.Advance(30 * time.Second)
		in := fixture.WebApp(1)
		in.Name, in.Volumes = "web", []model.VolumeMount{{Name: "data", Path: "/data"}}
		const kept, warned = "data:/data KEPT", "data:/data KEPT, VOLUME_NOT_BACKED_UP"
		for every, want := range map[*time.Duration]string{nil: warned, new(time.Hour): kept, new(time.Duration): kept} {
			in.BackupEvery = every
			plan, err := f.PlanApp(fixture.Ctx, in)
			fixture.NoError(t, err)
			fixture.Equal(t, fmt.Sprint("the plan with ", every), want, fixture.OutcomeText(plan.Volumes, plan.Warnings))
		}
		in.BackupEvery = nil
		d, err := f.Apps.DeployApp(fixture.Ctx, in)
		fixture.NoError(t, err)
		fixture.Equal(t, "the result", warned, fixture.OutcomeText(d.Volumes, d.Warnings))
	})
}

// If an app asks for another project's volume, the refusal advises how to use a volume of the app's own.
func TestRefusal_OfAnotherProjectsVolumeNamesTheAppsOwn(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	for name, c := range map[string]struct{ before, more, want string }{
		"of its image": {"b/db data", "", "--volume b.db-1-data:/data"},
		"a named one":  {"b/db data mine:/data", "", "--volume mine:/data"},
		"two replicas": {"b/db data x2", " x2", "without a volume at /data"},
		"none":         {"b/db plain", "", "--volume b.db-data:/data"},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithImages(t, func(t *testing.T, f *fixture.Cluster) {
				f.DeployText("a/db data v:/data")
				f.DeployText(c.before)
				_, err := f.Apps.DeployApp(fixture.Ctx, fixture.AppFrom("b/db data v:/data"+c.more))
				if !strings.Contains(fmt.Sprint(model.RisksOf(err)), c.want) {
					t.Errorf("the advice of %v lacks %q", model.RisksOf(err), c.want)
				}
			})
		})
	}
}

package registry_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

// withImages runs a test on one node. Each image is named after its VOLUME.
func withImages(t *testing.T, test func(*testing.T, *farm)) {
	inFarm(t, []int{8192}, func(t *testing.T, f *farm) {
		for k, name := range []string{"plain", "data", "data-db", "tmp"} {
			config := model.ImageConfig{Command: []string{"serve"}}
			if k > 0 {
				config.Volumes = []string{"/" + strings.ReplaceAll(name, "-", "/")}
			}
			_, _, err := f.PutImage(ctx, model.Image{
				Name: name, Digest: "sha256:" + strings.Repeat(fmt.Sprint(k), 64),
				OCI: &model.OCIImage{Architectures: []string{"amd64", "arm64"}, Config: config},
			})
			wantCode(t, err, "")
		}
		test(t, f)
	})
}

// appFrom reads "APP IMAGE WORD...". A word is a mount, x2 for two replicas, migrate, a temporary path, or a code.
func appFrom(text string) model.DeployAppInput {
	words := strings.Fields(text)
	in := model.DeployAppInput{Name: words[0], Replace: true}
	if project, name, ok := strings.Cut(in.Name, "/"); ok {
		in.Project, in.Name = project, name
	}
	in.Image, in.StableFor = &words[1], new(time.Duration)
	for _, word := range words[2:] {
		switch parts := strings.Split(word+":", ":"); {
		case word == "x2":
			in.Replicas = new(2)
		case word == "migrate":
			in.BeforeDeploy = []string{word}
		case len(parts) > 2:
			in.Volumes = append(in.Volumes,
				model.VolumeMount{Name: parts[0], Path: parts[1], ReadOnly: parts[2] == "ro", Shared: parts[2] == "shared"})
		case word[0] == '/':
			in.TemporaryVolumes = append(in.TemporaryVolumes, word)
		default:
			in.Acknowledge = append(in.Acknowledge, word)
		}
	}
	return in
}

func (f *farm) deployText(text string) {
	f.t.Helper()
	if _, err := f.DeployApp(ctx, appFrom(text)); err != nil {
		f.t.Fatal(err)
	}
	f.pass(15 * time.Second)
}

func outcomeText(volumes []model.PlannedVolume, warnings []model.Warning) string {
	var parts []string
	for _, o := range volumes {
		parts = append(parts, strings.Join(append([]string{o.Volume + ":" + o.Path, string(o.Use)}, o.SharedWith...), " "))
	}
	for _, w := range warnings {
		parts = append(parts, w.Code)
	}
	return strings.Join(parts, ", ")
}

func TestPlanApp_NamesTheVolumeOfEachPath(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, next, want string }{
		"new":                {"other plain", "db data v:/v", "v:/v NEW, db-1-data:/data NEW"},
		"kept":               {"db plain v:/data", "db data v:/data", "v:/data KEPT"},
		"named":              {"db data", "db data db-1-data:/data", "db-1-data:/data KEPT"},
		"another project":    {"a/db plain v:/data", "b/db data v:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"the same project":   {"a/db data v:/data", "a/two data v:/data", "v:/data SHARED a/db, VOLUME_SHARED"},
		"a second database":  {"a/db data v:/data", "b/db data v:/data", "CONFLICT"},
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
			withImages(t, func(t *testing.T, f *farm) {
				f.deployText(c.before)
				plan, planErr := f.PlanApp(ctx, appFrom(c.next))
				d, err := f.DeployApp(ctx, appFrom(c.next))
				if err != nil || planErr != nil {
					wantCode(t, planErr, model.Code(c.want))
					wantCode(t, err, model.Code(c.want))
					return
				}
				same(t, "the plan", c.want, outcomeText(plan.Volumes, plan.Warnings))
				same(t, "the result", c.want, outcomeText(d.Volumes, d.Warnings))
			})
		})
	}
}

func TestWarnings_OfOtherChanges(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		f.deployText("db data-db")
		f.deployText("db data")
		d, err := f.RollbackApp(ctx, model.RollbackAppInput{ID: "db"})
		wantCode(t, err, "")
		same(t, "the rollback", "db-1-data-db:/data/db KEPT, db-1-data:/data LEFT_BEHIND, VOLUME_LEFT_BEHIND", outcomeText(d.Volumes, d.Warnings))

		f.deployText("web plain v:/v")
		d, err = f.ScaleAppWithWarnings(ctx, model.ScaleAppInput{ID: "web", Replicas: 2})
		wantCode(t, err, "")
		same(t, "the scaling", "v:/v SHARED, VOLUME_SHARED", outcomeText(d.Volumes, d.Warnings))
		f.deployText("web plain v:/v:shared")
		d, err = f.ScaleAppWithWarnings(ctx, model.ScaleAppInput{ID: "web", Replicas: 2})
		wantCode(t, err, "")
		same(t, "after the acknowledgement", "v:/v SHARED", outcomeText(d.Volumes, d.Warnings))
		same(t, "the release", 1, d.App.LatestRelease)

		same(t, "an instance", "VOLUME_SHARED", outcomeText(nil, f.Seen(ctx).InstanceWarnings(f.launch(t, naming("v")))))

		_, _, err = f.RemoveApp(ctx, "db")
		wantCode(t, err, "")
		f.pass(30 * time.Second)
		for text, want := range map[string]string{
			"db data":                "db-1-data:/data KEPT",
			"db data new:/data":      "new:/data NEW, VOLUME_LEFT_BEHIND",
			"x data db-1-data:/data": "db-1-data:/data KEPT, VOLUME_SHARED",
		} {
			plan, err := f.PlanApp(ctx, appFrom(text))
			wantCode(t, err, "")
			same(t, text+" after the removal of db", want, outcomeText(plan.Volumes, plan.Warnings))
		}
	})
}

func TestBeforeDeploy_HasTheVolumeOfTheOnlyReplica(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		f.deployText("db data")
		f.deployText("db data migrate")
		job := f.ReplicasOf(f.Seen(ctx).App("db"))[0]
		same(t, "the service", "db-before-deploy", job.Name)
		same(t, "its mounts", []model.VolumeMount{{Name: "db-1-data", Path: "/data"}}, f.View().AnyInstance(job.InstanceID).Volumes)
	})
}

func TestVolume_BelongsToItsFirstAppAlsoWhileStopped(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		f.deployText("older plain")
		f.deployText("db plain v:/v")
		f.deployText("older plain v:/v:shared")
		for _, id := range []model.AppID{"db", "older"} {
			_, _, err := f.StopApp(ctx, id)
			wantCode(t, err, "")
		}
		f.pass(15 * time.Second)
		o := &model.Volume{Name: "v"}
		same(t, "the owner", "db", f.Seen(ctx).VolumeOwner(o))
		same(t, "the apps", []string{"older", "db"}, f.Seen(ctx).VolumeApps(o))
		_, _, err := f.RemoveVolume(ctx, model.RemoveVolumeInput{Name: "v"})
		wantCode(t, err, model.Conflict)
		_, _, err = f.RemoveVolume(ctx, model.RemoveVolumeInput{Name: "v", Force: true})
		wantCode(t, err, "")
	})
}

func TestApp_FromBeforeTheUpgradeKeepsItsDefaults(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		f.deployText("web plain")
		wantCode(t, registry.UseFirstDefaults(ctx, f.Registry, "web"), "")
		for text, want := range map[string]string{
			"web tmp":          "web-1-tmp:/tmp NEW, VOLUME_AT_TMP",
			"web tmp /tmp":     ":/tmp TEMPORARY",
			"web data migrate": "web-1-data:/data NEW, VOLUME_NOT_MIGRATED",
		} {
			plan, err := f.PlanApp(ctx, appFrom(text))
			wantCode(t, err, "")
			same(t, text, want, outcomeText(plan.Volumes, plan.Warnings))
		}
	})
}

func TestWarnings_OfBackupsThatEndWithTheirApp(t *testing.T) {
	t.Parallel()
	withData(t, func(t *testing.T, f *farm) {
		_, _, err := f.RemoveApp(ctx, "web")
		wantCode(t, err, "")
		f.pass(30 * time.Second)
		in := webApp(1)
		in.Name, in.Volumes = "web", []model.VolumeMount{{Name: "data", Path: "/data"}}
		const kept, warned = "data:/data KEPT", "data:/data KEPT, VOLUME_NOT_BACKED_UP"
		for every, want := range map[*time.Duration]string{nil: warned, new(time.Hour): kept, new(time.Duration): kept} {
			in.BackupEvery = every
			plan, err := f.PlanApp(ctx, in)
			wantCode(t, err, "")
			same(t, fmt.Sprint("the plan with ", every), want, outcomeText(plan.Volumes, plan.Warnings))
		}
		in.BackupEvery = nil
		d, err := f.DeployApp(ctx, in)
		wantCode(t, err, "")
		same(t, "the result", warned, outcomeText(d.Volumes, d.Warnings))
	})
}

func TestRefusal_OfAnotherProjectsVolumeNamesTheAppsOwn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, more, want string }{
		"of its image": {"b/db data", "", "--volume b.db-1-data:/data"},
		"a named one":  {"b/db data mine:/data", "", "--volume mine:/data"},
		"two replicas": {"b/db data x2", " x2", "without a volume at /data"},
		"none":         {"b/db plain", "", "--volume b.db-data:/data"},
	} {
		t.Run(name, func(t *testing.T) {
			withImages(t, func(t *testing.T, f *farm) {
				f.deployText("a/db data v:/data")
				f.deployText(c.before)
				_, err := f.DeployApp(ctx, appFrom("b/db data v:/data"+c.more))
				if !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

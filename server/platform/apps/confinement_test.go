package apps_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// userNamespacesByName returns whether each instance that is to run has a user namespace.
func userNamespacesByName(shop *fixture.Shop) map[string]bool {
	found := map[string]bool{}
	for instance := range shop.View().Instances() {
		if instance.Desired == model.WantRunning {
			found[instance.Name] = instance.UserNamespace
		}
	}
	return found
}

// An app from before the default keeps its privileges, also in later replicas and releases. An unchanged deployment makes
// no release.
func TestConfinement_LeavesOlderAppsAlone(t *testing.T) {
	t.Parallel()
	const nodeMemoryMB = 8192
	fixture.WithShop(t, []int{nodeMemoryMB}, func(t *testing.T, shop *fixture.Shop) {
		type appSpec struct {
			Name, Command string
			Replicas      int
		}
		deploy := func(app appSpec) {
			input := model.DeployAppInput{Name: app.Name, Replicas: &app.Replicas}
			input.Command = []string{app.Command}
			fixture.NoError(t, fixture.ErrOf(shop.Apps.DeployApp(fixture.Ctx, input)))
			shop.Advance(time.Minute)
		}
		deploy(appSpec{Name: "old", Command: "first", Replicas: 0})
		fixture.Commit(t, shop.Registry, func(v state.View, w *state.Writes) error {
			app := appstate.AppAt(v, "old").Clone()
			release := appstate.Release(v, app.ID, 1).Clone()
			app.DefaultsVersion, release.Confined = model.SizeDefaults, false
			appstate.WriteApp(w, app, "made older")
			appstate.WriteRelease(w, release, "made older")
			return nil
		})

		deploy(appSpec{Name: "old", Command: "first", Replicas: 1})
		fixture.Equal(t, "its release after an unchanged deployment", 1, appstate.AppAt(shop.View(), "old").LatestRelease)

		deploy(appSpec{Name: "old", Command: "second", Replicas: 2})
		deploy(appSpec{Name: "new", Command: "first", Replicas: 1})
		fixture.Equal(t, "the user namespaces",
			map[string]bool{"old-1": false, "old-2": false, "new-1": true}, userNamespacesByName(shop))
	})
}

// A job from before the default keeps its privileges, also when its settings are replaced.
func TestConfinement_LeavesOlderJobsAlone(t *testing.T) {
	t.Parallel()
	job := model.JobInput{JobSettings: model.JobSettings{Name: "tidy", Project: "shop", Image: "minimal"}}
	job.Command = []string{"tidy"}
	for name, defaults := range map[string]int{"old": 0, "new": model.CurrentDefaults} {
		t.Run(name, func(t *testing.T) {
			fixture.WithJob(t, job, func(t *testing.T, shop *fixture.Shop) {
				fixture.Commit(t, shop.Registry, func(v state.View, w *state.Writes) error {
					stored := *appstate.Jobs.Get(v, appstate.JobKey("shop/tidy"))
					stored.DefaultsVersion = min(stored.DefaultsVersion, defaults)
					return appstate.Jobs.Put(w, stored.Key(), &stored, nil, "made older")
				})
				changed := job
				changed.Retries = 1
				shop.SetJob(changed)

				shop.RunJob()

				instance := shop.View().Instance(shop.Service(shop.JobRuns()[0].ServiceID).InstanceID)
				fixture.Equal(t, "the run has a user namespace", name == "new", instance.UserNamespace)
			})
		})
	}
}

func TestUnconfined_AppIsListedUntilSomeoneChooses(t *testing.T) {
	t.Parallel()
	for name, choice := range map[string]model.Runtime{
		"a user namespace": {UserNamespace: new(true)},
		"no SYS_ADMIN":     {CapDrop: []string{"SYS_ADMIN"}},
		"the capability":   {UserNamespace: new(false)},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithShop(t, []int{8192}, func(t *testing.T, shop *fixture.Shop) {
				shop.MustDeploy(fixture.WebApp(1))
				fixture.Equal(t, "the fixes of a new app", []string(nil), confiningCommands(shop))
				fixture.NoError(t, fixture.UseFirstDefaults(fixture.Ctx, shop.Registry, "web"))
				shop.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "with the older defaults"}})
				fixture.Equal(t, "the fixes", []string{"muster deploy web --user-namespace"}, confiningCommands(shop))

				shop.MustDeploy(model.DeployAppInput{Runtime: choice})

				fixture.Equal(t, "the fixes afterwards", []string(nil), confiningCommands(shop))
			})
		})
	}
}

func TestUnconfined_JobIsListedUntilItGetsAUserNamespace(t *testing.T) {
	t.Parallel()
	job := model.JobInput{Name: "tidy", Project: "shop", Image: "minimal", Command: []string{"tidy"}}
	fixture.WithJob(t, job, func(t *testing.T, shop *fixture.Shop) {
		fixture.Commit(t, shop.Registry, func(v state.View, w *state.Writes) error {
			older := *appstate.Jobs.Get(v, appstate.JobKey("shop/tidy"))
			older.DefaultsVersion = 0
			return appstate.Jobs.Put(w, older.Key(), &older, nil, "made older")
		})
		fixture.Equal(t, "the fixes", []string{"muster job update shop/tidy --user-namespace"}, confiningCommands(shop))

		confined := job
		confined.UserNamespace = true
		shop.SetJob(confined)

		fixture.Equal(t, "the fixes afterwards", []string(nil), confiningCommands(shop))
	})
}

// confiningCommands returns the command of the first fix in each notice about an unconfined workload.
func confiningCommands(shop *fixture.Shop) (commands []string) {
	shop.Advance(time.Minute) // notices are polled
	for _, notice := range shop.Insight.WhyCluster(fixture.Ctx).Notices {
		if notice.Code == problemcode.Unconfined {
			commands = append(commands, notice.Remedies[0].Command)
		}
	}
	return commands
}

// A job runs in an instance of its own, with the settings of its app. The job's user namespace applies only to that
// instance, and not to the replicas of the app.
func TestUserNamespace_OfAJobDoesNotApplyToItsApp(t *testing.T) {
	t.Parallel()
	job := model.JobInput{JobSettings: model.JobSettings{Name: "tidy", App: "shop/web", Command: []string{"tidy"}}}
	job.UserNamespace = true
	fixture.WithJob(t, job, func(t *testing.T, shop *fixture.Shop) { // the app shop/web runs, and has this job
		file := fixture.ShopFile("web")
		file.Apps[0].App.Runtime.UserNamespace = new(false)
		shop.Up(file)
		shop.Advance(time.Minute)
		shop.RunJob()

		instanceOfJob := shop.Service(shop.JobRuns()[0].ServiceID).InstanceID
		// The cluster has the job's instance, and the replicas of the app.
		for instance := range shop.View().Instances() {
			if instance.Desired != model.WantRunning {
				continue
			}
			wantUserNamespace := instance.ID == instanceOfJob
			fixture.Equal(t, instance.Name+" has a user namespace", wantUserNamespace, instance.UserNamespace)
		}
	})
}

package nodesync_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/appstate"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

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

// launchOlderInstance runs an instance as a version before the confinement has left it: with SYS_ADMIN, unasked.
func launchOlderInstance(t *testing.T, shop *fixture.Shop) model.InstanceID {
	t.Helper()
	id := shop.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Name: "dev"}).ID
	shop.Alter = func(_ *model.Node, report *model.InstanceReportInput) {
		report.CapabilityMask = model.SysAdmin.Mask()
	}
	fixture.Commit(t, shop.Registry, func(v state.View, w *state.Writes) error {
		older := v.Instance(id).Clone()
		older.UserNamespace, older.Confined = false, false
		w.Instance(older, "made older")
		return nil
	})
	return id
}

func TestUnconfined_InstanceIsListedUntilItGetsAUserNamespace(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, shop *fixture.Shop) {
		id := launchOlderInstance(t, shop)
		fixture.Equal(t, "the fixes", []string{"muster instance stop i-1 --wait && " +
			"muster instance update i-1 --user-namespace && muster instance start i-1"}, confiningCommands(shop))
		confine := model.UpdateInstanceInput{ID: id, UserNamespace: new(true)}

		_, _, err := shop.Fleet.UpdateInstance(fixture.Ctx, confine)
		fixture.WantText(t, err, "only while it is stopped")

		shop.Must(shop.Fleet.StopInstance(fixture.Ctx, id))
		shop.Advance(time.Minute)
		shop.Must(shop.Fleet.UpdateInstance(fixture.Ctx, confine))
		shop.Must(shop.Fleet.StartInstance(fixture.Ctx, id))

		fixture.Equal(t, "the fixes afterwards", []string(nil), confiningCommands(shop))
		fixture.Equal(t, "the user namespaces", map[string]bool{"dev": true}, userNamespacesByName(shop))
	})
}

// Whoever chooses SYS_ADMIN, at the launch or later, gets no notice. The later choice needs no restart.
func TestUnconfined_InstanceIsNotListedByChoice(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, shop *fixture.Shop) {
		id := launchOlderInstance(t, shop)
		shop.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", UserNamespace: new(false)})
		shop.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Capabilities: []string{"SYS_ADMIN"}})
		fixture.Equal(t, "the number of notices", 1, len(confiningCommands(shop)))

		shop.Must(shop.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: id, UserNamespace: new(false)}))

		fixture.Equal(t, "the fixes afterwards", []string(nil), confiningCommands(shop))
	})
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

package hosts_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Removing an app is refused if its restricted path would fall to a public app with the same image, but not once that
// is gone.
func TestRemoveApp_OpensNoPathOfTheSameProgram(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "shop.localhost")
		fixture.NoError(t, fixture.ErrOf3(f.Catalog.PutImage(fixture.Ctx, model.Image{Name: "other", Digest: fixture.Digest("a")})))
		for name, image := range map[string]string{"admin": "minimal", "stats": "other"} {
			in := fixture.WebApp(0)
			in.Name, in.Image = name, &image
			in.Hosts = []model.HostInput{{Host: "shop.localhost/" + name, AllowFrom: []string{"192.0.2.1"}}}
			fixture.NoError(t, fixture.ErrOf(f.Apps.DeployApp(fixture.Ctx, in)))
		}
		fixture.WantText(t, fixture.ErrOf3(f.RemoveApp(fixture.Ctx, "admin")), "shop.localhost/admin loses its allowed networks")
		fixture.NoError(t, fixture.ErrOf3(f.RemoveApp(fixture.Ctx, "stats", model.WarnPathOpened)))
		for _, name := range []model.AppID{"web", "admin"} {
			fixture.NoError(t, fixture.ErrOf3(f.RemoveApp(fixture.Ctx, name)))
		}
	})
}

// Removing a project is refused if its restricted path would fall to a public app with the same image, and the advised
// command lets the removal pass.
func TestRemoveProject_OpensNoPathOfTheSameProgram(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("front", "shop.localhost")
		file := fixture.ShopFile("api", "admin")
		file.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost/api"}}
		file.Apps[1].App.Hosts = []model.HostInput{{Host: "shop.localhost/api/admin", AllowFrom: []string{"192.0.2.1"}}}
		for k := range file.Apps {
			file.Apps[k].App.Port = new(80)
		}
		fixture.NoError(t, fixture.ErrOf3(f.Versions.Apply(fixture.Ctx, file)))
		down := model.RemoveProjectInput{Name: "shop"}
		fixture.WantText(t, fixture.ErrOf(f.Versions.PlanRemoval(fixture.Ctx, down)),
			"becomes public, because the domain shop.localhost gets its requests")
		fixture.WantText(t, fixture.ErrOf3(f.Versions.Remove(fixture.Ctx, down)),
			"muster deploy shop/admin --remove-host shop.localhost/api/admin")
		advised := model.DeployAppInput{Project: "shop", Name: "admin", RemoveHosts: []string{"shop.localhost/api/admin"}}
		advised.Acknowledge = []string{model.WarnPathOpened}
		fixture.NoError(t, fixture.ErrOf(f.Apps.DeployApp(fixture.Ctx, advised)))
		fixture.NoError(t, fixture.ErrOf3(f.Versions.Remove(fixture.Ctx, down)))
	})
}

// A project with a restricted path below its own public domain is removed without a risk, because both go together.
func TestRemoveProject_TakesItsOwnPublicDomainWithIt(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		file := fixture.ShopFile("web", "admin")
		file.Apps[0].App.Hosts = []model.HostInput{openHost("shop.localhost")}
		file.Apps[1].App.Hosts = []model.HostInput{officeHost("shop.localhost/admin")}
		fixture.NoError(t, fixture.ErrOf3(f.Versions.Apply(fixture.Ctx, file)))
		fixture.NoError(t, fixture.ErrOf3(f.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"})))
	})
}

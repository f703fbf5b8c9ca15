package hosts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A domain that had a login is not opened unasked by an app of another project, or by an instance.
func TestFormerHosts_ALoginIsRememberedForEveryOwner(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))
		fixture.NoError(t, fixture.ErrOf3(f.RemoveApp(fixture.Ctx, "web")))
		f.Wait(5 * time.Second)
		deployInBlog := func(h model.HostInput) error {
			in := fixture.WebApp(0)
			in.Project, in.Hosts = "blog", []model.HostInput{h}
			return fixture.ErrOf(f.Apps.DeployApp(fixture.Ctx, in))
		}
		instance := launchWithDomain()
		instance.Hosts = []model.HostInput{openHost("a.localhost")}

		wantRisks(t, fixture.ErrOf3(f.Fleet.LaunchInstance(fixture.Ctx, instance)), "PATH_OPENED:a.localhost")
		wantRisks(t, deployInBlog(openHost("a.localhost")), "PATH_OPENED:a.localhost")
		fixture.NoError(t, deployInBlog(declaredPublic("a.localhost")))
	})
}

// If a removed project returns under another name, it is a risk that a path of its domain lacks the login that it had.
func TestFormerHosts_AProjectReturnsUnderAnotherName(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		up := func(project string, hosts ...model.HostInput) error {
			in := doors{hosts: hosts}.file()
			in.Name = project
			defer f.Wait(5 * time.Second)
			return fixture.ErrOf3(f.Versions.Apply(fixture.Ctx, in))
		}
		fixture.NoError(t, up("shop", openHost("a.localhost"), officeHost(adminPath)))
		fixture.NoError(t, fixture.ErrOf3(f.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"})))
		f.Wait(5 * time.Second)

		wantRisks(t, up("store", openHost("a.localhost")), "PATH_OPENED:"+adminPath)
		fixture.NoError(t, up("store", openHost("a.localhost"), officeHost(adminPath)))
	})
}

package copies_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

func TestCopy_ItsExpiryOpensNoPath(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		const site, path = "shop.internal", "shop.internal/admin"
		up := func(version string) {
			file := fixture.ShopFile("web")
			file.Apps[0].App.Hosts = []model.HostInput{{Host: site, Port: new(80)}}
			file.Apps[0].App.Env = model.Map{"VERSION": version}
			s.Up(file)
		}
		wantServed := func(when string, want bool) {
			t.Helper()
			routes := hosts.RoutesOf(s.View(), []string{site})
			fixture.Equal(t, "the served routes "+when, []bool{true, want},
				[]bool{routes.Serves(site), routes.Serves(path)})
		}
		up("1")
		s.OrderTry(model.CopyProjectInput{})
		s.AwaitTry("RUNNING")
		restricted := model.HostInput{Host: path, Port: new(80), Logins: []string{"ann:a long password"}}
		in := model.DeployAppInput{Project: "try", Name: "web", Hosts: []model.HostInput{restricted}}
		fixture.NoError(t, fixture.ErrOf(s.Apps.DeployApp(fixture.Ctx, in)))
		s.Ahead.Add(int64(30 * 24 * time.Hour))
		s.AwaitTry("gone")
		wantServed("after the expiry", false)
		up("2")
		wantServed("after an update", false)
		s.Must(s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"}))
		s.Advance(20 * time.Second)
		wantServed("after a rollback", false)
		s.Must(s.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"}))
		s.Advance(20 * time.Second)
		up("3")
		wantServed("after down and up", false)

		s.Has(hosts.DescribeClosedPaths(s.View()), "muster deploy shop/web --remove-host "+path)
		in = model.DeployAppInput{Project: "shop", Name: "web", RemoveHosts: []string{path}, Acknowledge: []string{model.WarnPathOpened}}
		fixture.NoError(t, fixture.ErrOf(s.Apps.DeployApp(fixture.Ctx, in)))
		wantServed("after the advised command", true)
	})
}

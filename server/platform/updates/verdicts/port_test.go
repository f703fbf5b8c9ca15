package verdicts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// forwarding gives the first app of a file forwarded ports.
func forwarding(in model.ApplyProjectInput, ports ...model.PortMapping) model.ApplyProjectInput {
	in.Apps[0].App.Runtime.Ports = ports
	return in
}

func TestPort_ARolloutKeepsTheReleaseThatWorks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ports  []model.PortMapping
		checks []model.Check
		want   string
	}{
		"a usual port in the replica": {ports: []model.PortMapping{{Port: 7001, Target: 8080}}, want: "port 7001"},
		"a usual port of the node":    {ports: []model.PortMapping{{Port: 8000, Target: 2368}}, want: "port 8000"},
		"a port that the node picks":  {ports: []model.PortMapping{{Target: 8080}}, want: "port 8080 of web"},
		"after another protocol": {
			ports: []model.PortMapping{{Port: 2222, Target: 22}, {Port: 7001, Target: 3000}},
			want:  "port 7001",
		},
		"a port with an HTTP check": {
			ports:  []model.PortMapping{{Port: 7001, Target: 7002}},
			checks: []model.Check{{Name: "http", Kind: model.HTTPCheck, Port: 7002}},
			want:   "port 7001",
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
				file := func(command string) model.ApplyProjectInput {
					in := forwarding(fixture.ShopFile("web="+command), c.ports...)
					in.Apps[0].App.Checks = c.checks
					return in
				}
				f.Up(file("good"))

				f.Apply(file("500"))

				f.Advance(20 * time.Second)
				f.wantServing("good")
				f.Reach(model.ProjectFailed, "the front page of "+c.want+" used to work, and now gets a server error")
				f.Running("good n1")
			})
		})
	}
}

// wantServing fails unless the replicas of web that get visitors run one command.
func (f *frontPageShop) wantServing(command string) {
	f.T.Helper()
	var serving string
	for s := range f.View().ReplicasOf(appstate.AppAt(f.View(), "shop/web").ID) {
		if s.Replica.Serving && s.Desired == model.WantRunning {
			serving += s.Command[0]
		}
	}
	fixture.Equal(f.T, "the command that gets visitors", command, serving)
}

func TestPort_ASingleAppKeepsTheReleaseThatWorks(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		port := model.PortMapping{Port: 8000, Target: 8080}
		f.deployAndWait(forwarding(fixture.ShopFile("web=good"), port).Apps[0].App)

		app := f.deployAndWait(forwarding(fixture.ShopFile("web=500"), port).Apps[0].App)

		f.Running("good n1")
		f.Has(appstate.Release(f.View(), app.ID, 2).StatusReason, "the front page of port 8000 used to work")
	})
}

// The wrong number says nothing about HTTP, but visitors know the port of the node.
func TestPort_AMistypedTargetFailsTheRelease(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		f.Up(forwarding(fixture.ShopFile("web=at-9091"), model.PortMapping{Port: 80, Target: 9091}))
		f.Up(forwarding(fixture.ShopFile("web=good"), model.PortMapping{Port: 7001, Target: 8080}))

		f.Apply(forwarding(fixture.ShopFile("web=at-9091"), model.PortMapping{Port: 7001, Target: 808}))

		f.Reach(model.ProjectFailed, "the front page of port 7001 used to work, and now gives no answer")
	})
}

func TestPort_OneThatHasNotAnsweredHTTPIsNoFront(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		port := model.PortMapping{Port: 9000, Target: 9000}
		f.Up(forwarding(fixture.ShopFile("web=ssh"), port))

		f.Up(forwarding(fixture.ShopFile("web=500"), port))

		f.Running("500 n1")
	})
}

// muster doesn't know the name under which visitors reach a port, so a new list of allowed hosts must not fail a release.
func TestPort_AReleaseMayRejectTheNameLocalhost(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		f.Up(fixture.ShopFile("web=good 8200"))

		f.Up(fixture.ShopFile("web=400 8200"))

		f.Running("400 n1")
		f.wantVerdicts("WORKED INCONCLUSIVE", false)
	})
}

func TestPort_CountsForTheVerdictBesideADomain(t *testing.T) {
	t.Parallel()
	inFrontPageShop(t, func(_ *testing.T, f *frontPageShop) {
		file := func(web string) model.ApplyProjectInput {
			return fixture.HostedAt(80, fixture.ShopFile("site", "proxy web:STARTED 8200", "web="+web))
		}
		f.Up(file("good"))

		f.Apply(file("500"))

		f.Reach(model.ProjectDegraded, "the front page of port 8200 used to work")
	})
}

func TestSurge_StaysWhenAProxyTakesTheFront(t *testing.T) {
	t.Parallel()
	proxied := func(web string) model.ApplyProjectInput {
		return fixture.HostedAt(80, fixture.ShopFile("proxy web:STARTED", web, "worker"))
	}
	withSettings := func(edit func(*model.DeployAppInput)) model.ApplyProjectInput {
		in := proxied("web=second")
		edit(&in.Apps[1].App)
		return in
	}
	for name, c := range map[string]struct {
		updates   []model.ApplyProjectInput
		wantSurge int
	}{
		"a domain":            {[]model.ApplyProjectInput{siteFile("first")}, 1},
		"a web port":          {[]model.ApplyProjectInput{fixture.ShopFile("web 8200")}, 1},
		"never a front":       {[]model.ApplyProjectInput{proxied("web=first"), proxied("web=second")}, 0},
		"a proxy in front":    {[]model.ApplyProjectInput{siteFile("first"), proxied("web=second")}, 1},
		"the next update":     {[]model.ApplyProjectInput{siteFile("first"), proxied("web=second"), proxied("web=third")}, 1},
		"a proxy at its port": {[]model.ApplyProjectInput{fixture.ShopFile("web 8200"), proxied("web=second")}, 1},
		"writable data":       {[]model.ApplyProjectInput{siteFile("first @data"), proxied("web=second @data")}, 0},
		"no front any more":   {[]model.ApplyProjectInput{siteFile("first"), fixture.ShopFile("web", "other web:STARTED")}, 0},
		"stop-first": {
			[]model.ApplyProjectInput{siteFile("first"), withSettings(func(in *model.DeployAppInput) { in.Surge = new(0) })}, 0,
		},
		"exclusive": {
			[]model.ApplyProjectInput{siteFile("first"), withSettings(func(in *model.DeployAppInput) { in.Exclusive = new(true) })}, 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFrontPageShop(t, func(t *testing.T, f *frontPageShop) {
				for _, update := range c.updates {
					f.Up(update)
				}
				fixture.Equal(t, "the surge of web", c.wantSurge, appstate.AppAt(f.View(), "shop/web").Rollout.Surge)
			})
		})
	}
}

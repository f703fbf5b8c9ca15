package hosts_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

func wantRisks(t *testing.T, err error, want ...string) {
	t.Helper()
	var got []string
	for _, w := range model.RisksOf(err) {
		got = append(got, w.Risk)
	}
	if err != nil && got == nil {
		t.Fatal(err)
	}
	fixture.Equal(t, "the risks", want, got)
}

func hostOfWeb(f *fixture.IngressCluster) *model.Host {
	return hosts.Of(f.View(), appstate.AppAt(f.View(), "web").ID)[0]
}

func withLogin(key string) model.HostInput {
	return model.HostInput{Host: key, Logins: []string{"ann:secret"}}
}

func declaredPublic(key string) model.HostInput { return model.HostInput{Host: key, Public: new(true)} }

// webWithPort returns the app web, whose port 80 is forwarded from the port 8080 at an address.
func webWithPort(address string, isPublic bool) model.DeployAppInput {
	in := fixture.WebApp(1)
	in.Runtime.Ports = []model.PortMapping{{Port: 8080, Target: 80, Address: address, Public: isPublic}}
	return in
}

// Setting a domain's logins to an empty list is refused as a risk, because it doesn't declare the domain public.
func TestJudge_AnEmptyListIsNoConsent(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))

		_, err := f.TryHosts("web", model.HostInput{Host: "a.localhost", Logins: []string{}})

		wantRisks(t, err, "PATH_OPENED:a.localhost")
	})
}

// Declaring a domain public removes its login, but a login that is added later needs new consent to be removed.
func TestJudge_ADeclarationLastsUntilTheNextRestriction(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))

		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", declaredPublic("a.localhost"))))
		fixture.Equal(t, "the users", []string{}, hostOfWeb(f).Users)
		fixture.Equal(t, "public", true, hostOfWeb(f).Public)

		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))
		_, err := f.TryHosts("web", model.HostInput{Host: "a.localhost", Logins: []string{}})
		wantRisks(t, err, "PATH_OPENED:a.localhost")
	})
}

// Removing a path with a login is a risk, even if the domain above it is declared public.
func TestJudge_APublicDomainDoesNotCoverItsRestrictedPath(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", declaredPublic("a.localhost"), withLogin(adminPath))))

		_, err := f.Apps.DeployApp(fixture.Ctx, model.DeployAppInput{Name: "web", RemoveHosts: []string{adminPath}})

		wantRisks(t, err, "PATH_OPENED:"+adminPath)
	})
}

// A new login on a domain is a risk while another app's path below it stays open, unless that path is declared public.
func TestJudge_ANewPasswordAboveAPublicPath(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.GiveHost("web", "a.localhost")
		f.GiveHost("api", "a.localhost/api")

		_, err := f.TryHosts("web", withLogin("a.localhost"))

		wantRisks(t, err, "PATH_OPENED:a.localhost/api")
		f.Has(model.RisksOf(err)[0].Avoid, "muster deploy api --host a.localhost/api,logins=FILE")
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("api", declaredPublic("a.localhost/api"))))
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))
	})
}

// A new login is a risk while the app's port is also published, unless that port is declared public.
func TestJudge_ANewPasswordBesideAForwardedPort(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		in := webWithPort("", false)
		in.Runtime.Ports = append(in.Runtime.Ports, model.PortMapping{Port: 2222, Target: 22})
		f.MustDeploy(in)
		in.Hosts = []model.HostInput{withLogin("a.localhost")}

		_, err := f.Apps.DeployApp(fixture.Ctx, in)

		wantRisks(t, err, "PATH_OPENED:web:80")
		f.Has(model.RisksOf(err)[0].Avoid, "muster deploy web --publish 127.0.0.1:8080:80 --publish 2222:22")
		in.Runtime.Ports[0].Public = true
		fixture.Equal(t, "the release with the declaration", 1, f.MustDeploy(in).Release.Number)
	})
}

// If the nodes publish ports only on loopback, a published port beside a login gives no warning of a bypass.
func TestJudge_APortOfNodesThatPublishAtLoopbackIsNoBypass(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, nil, func(t *testing.T, f *fixture.Cluster) {
		node := fixture.NodeInput("n1", 64, 8192)
		node.Features = append(model.Features(), model.IngressFeature(80, 443), model.PublishFeature("127.0.0.1"))
		fixture.NoError(t, fixture.ErrOf(f.NodeSync.RegisterNode(fixture.Ctx, node)))
		in := webWithPort("", false)
		in.Hosts = []model.HostInput{withLogin("a.localhost")}

		deployment := f.MustDeploy(in)

		for _, warning := range deployment.Warnings {
			if strings.Contains(warning.Message, "is also forwarded") {
				t.Errorf("the deployment warns of a bypass: %s", warning.Message)
			}
		}
	})
}

// Once a public port was moved to loopback, a rollback or a deployment that opens it is a risk until it is declared
// again.
func TestJudge_ARollbackOpensNoPortThatWasClosedSince(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.MustDeploy(webWithPort("", true))
		f.RunUntil(model.AppRunning)
		f.MustDeploy(webWithPort("127.0.0.1", false))
		f.RunUntil(model.AppRunning)

		_, err := f.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "web"})
		wantRisks(t, err, "PATH_OPENED:web:80")

		_, err = f.Apps.DeployApp(fixture.Ctx, webWithPort("", false))
		wantRisks(t, err, "PATH_OPENED:web:80")
		f.MustDeploy(webWithPort("", true))
	})
}

// Adding a removed domain again without its previous login is a risk, until the domain has been declared public once.
func TestJudge_ARemovedDomainDoesNotReturnWithoutItsLogin(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		removal := model.DeployAppInput{Name: "web", RemoveHosts: []string{"a.localhost"}}
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))
		f.MustDeploy(removal)

		_, err := f.TryHosts("web", model.HostInput{Host: "a.localhost"})
		wantRisks(t, err, "PATH_OPENED:a.localhost")

		// Once the domain has been public, its earlier login is forgotten.
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", declaredPublic("a.localhost"))))
		f.MustDeploy(removal)
		f.GiveHost("web", "a.localhost")
	})
}

// A removed app that is deployed again with its domain inherits the login, but a whole specification without it is a
// risk.
func TestJudge_ARemovedAppGetsItsDomainBackWithItsLogin(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		fixture.NoError(t, fixture.ErrOf(f.TryHosts("web", withLogin("a.localhost"))))
		logins := hosts.InputsOf(f.View(), hostOfWeb(f).AppID)[0].Logins
		fixture.NoError(t, fixture.ErrOf3(f.RemoveApp(fixture.Ctx, "web")))
		f.Wait(time.Minute)

		// A file is the whole specification, so it inherits nothing.
		file := fixture.WebApp(0)
		file.Hosts, file.Replace = []model.HostInput{{Host: "a.localhost"}}, true
		_, err := f.Apps.DeployApp(fixture.Ctx, file)
		wantRisks(t, err, "PATH_OPENED:a.localhost")

		f.GiveHost("web", "a.localhost")
		got := hosts.InputsOf(f.View(), hostOfWeb(f).AppID)[0].Logins
		fixture.Equal(t, "the logins with their hashes", strings.Join(logins, " "), strings.Join(got, " "))
	})
}

// Each of these edits is harmless by itself, but the last one shows everybody the pages that had a login.
func TestJudge_NoSeriesOfEditsOpensRestrictedPages(t *testing.T) {
	t.Parallel()
	change := func(hosts ...model.HostInput) model.DeployAppInput {
		return model.DeployAppInput{Name: "web", Hosts: hosts}
	}
	remove := func(key string) model.DeployAppInput {
		return model.DeployAppInput{Name: "web", RemoveHosts: []string{key}}
	}
	adminPort := withLogin("admin.localhost")
	adminPort.Port = new(81)
	twoPorts := webWithPort("", true)
	twoPorts.Runtime.Ports = append(twoPorts.Runtime.Ports, model.PortMapping{Port: 8081, Target: 81})
	for _, c := range []struct {
		name     string
		earlier  []model.DeployAppInput
		last     model.DeployAppInput
		wantRisk string
	}{{
		name:     "a public domain moves to the port of a restricted one",
		earlier:  []model.DeployAppInput{change(model.HostInput{Host: "a.localhost"}, adminPort)},
		last:     change(model.HostInput{Host: "a.localhost", Port: new(81)}),
		wantRisk: "PATH_OPENED:a.localhost",
	}, {
		name:     "a public path is stripped, and so leads to the restricted root",
		earlier:  []model.DeployAppInput{change(withLogin("a.localhost"), declaredPublic("a.localhost/api"))},
		last:     change(model.HostInput{Host: "a.localhost/api", StripPath: new(true)}),
		wantRisk: "PATH_OPENED:a.localhost/api",
	}, {
		name:     "a new domain gets the port of a removed one",
		earlier:  []model.DeployAppInput{change(adminPort), remove("admin.localhost")},
		last:     change(model.HostInput{Host: "new.localhost", Port: new(81)}),
		wantRisk: "PATH_OPENED:new.localhost",
	}, {
		name:     "a forwarded port follows a removed domain",
		earlier:  []model.DeployAppInput{change(withLogin("a.localhost")), remove("a.localhost")},
		last:     webWithPort("", false),
		wantRisk: "PATH_OPENED:web:80",
	}, {
		name:     "a domain loses its login while it redirects",
		earlier:  []model.DeployAppInput{change(withLogin("a.localhost"))},
		last:     change(model.HostInput{Host: "a.localhost", Logins: []string{}, RedirectTo: new("b.localhost")}),
		wantRisk: "PATH_OPENED:a.localhost",
	}, {
		name:     "a restricted domain moves to another forwarded port",
		earlier:  []model.DeployAppInput{twoPorts, change(withLogin("admin.localhost"))},
		last:     change(adminPort),
		wantRisk: "PATH_OPENED:web:81",
	}} {
		t.Run(c.name, func(t *testing.T) {
			fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
				f.MustDeploy(fixture.WebApp(1))
				for _, in := range c.earlier {
					f.MustDeploy(in)
				}

				_, err := f.Apps.DeployApp(fixture.Ctx, c.last)

				wantRisks(t, err, c.wantRisk)
			})
		})
	}
}

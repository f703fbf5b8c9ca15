package hosts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// An update gives web a built-in login, and fails in the worker. The operator lifts the domain's restrictions by hand.
// A rollback must restore those restrictions, because the old web has no login.
func TestRollback_RestoresTheRestrictionsThatWereLiftedForTheNewCode(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=old | shop.localhost login office", "worker"))
		s.Apply(composeFile("web=new | shop.localhost", "worker=bad"), model.WarnPathOpened)
		s.Reach(model.ProjectFailed, "")
		lifted := model.HostInput{Host: "shop.localhost", Logins: []string{}, AllowFrom: []string{}, Pinned: new(true)}
		deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "web", Hosts: []model.HostInput{lifted}})
		wantHosts(t, s, "web shop.localhost")

		rollBack(s)

		wantHosts(t, s, "web shop.localhost login office")
	})
}

func TestRollback_ReplacesAForwardAuthenticationThatNeverWorkedByTheOldLogin(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web | shop.localhost login"))
		s.Apply(composeFile("web | shop.localhost sso", "auth=bad"))
		s.Reach(model.ProjectFailed, "")

		rollBack(s)

		wantHosts(t, s, "web shop.localhost login")
	})
}

// The old version had no authentication, so nothing can take the place of the one whose service the rollback removes.
func TestRollback_EndsTheOnlyAuthenticationOnlyWithConsent(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web | shop.localhost"))
		s.Up(composeFile("web=open | shop.localhost sso", "auth"))
		in := model.RollbackProjectInput{Name: "shop"}

		fixture.WantText(t, fixture.ErrOf3(s.Versions.Rollback(fixture.Ctx, in)), "PATH_OPENED:shop.localhost")

		in.Acknowledge = []string{model.WarnPathOpened}
		s.Must(s.Versions.Rollback(fixture.Ctx, in))
		fixture.Equal(t, "the answers", []string{"open sso", "web sso", "web"}, watchVisitor(s, "shop.localhost"))
	})
}

// A port belongs to the release of the service. The rest of the URL may be a stricter rule, which has to stay.
func TestRollback_RestoresOnlyThePortOfAForwardAuthentication(t *testing.T) {
	for updated, want := range map[string]string{
		"http://auth:9091/verify":            "http://auth:80/verify",
		"http://auth:80/verify?group=admins": "http://auth:80/verify?group=admins",
	} {
		t.Run(updated, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web | shop.localhost sso", "auth"))
				update := composeFile("web | shop.localhost", "auth=auth2")
				update.Apps[0].App.Hosts[0].ForwardAuth = &updated
				s.Up(update)

				s.RollBack(model.RollbackProjectInput{})

				fixture.Equal(t, "the URL", want, hosts.RouteOf(s.View(), "shop.localhost", "").ForwardAuth)
			})
		})
	}
}

// The command open has no login, because it was deployed behind the proxy. The domain is pinned, as by up --host.
func TestRollback_ReturnsAPinnedDomainToTheProxy(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		behindProxy := composeFile("web=open", "proxy | shop.localhost")
		behindProxy.Apps[1].App.Hosts[0].Pinned = new(true)
		s.Up(behindProxy)
		direct := composeFile("web | shop.localhost", "proxy")
		direct.Apps[0].App.Hosts[0].Pinned = new(true)
		direct.Apps[1].App.RemoveHosts = []string{"shop.localhost"}
		s.Up(direct)
		wantHosts(t, s, "web shop.localhost")

		rollBack(s)

		wantHosts(t, s, "proxy shop.localhost")
	})
}

// The proxy is gone, and a failed update has left its pinned domain closed at web.
func TestRollback_ReturnsAClosedPinnedDomainToTheProxy(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(pinned(composeFile("web=open", "proxy | shop.localhost")))
		s.Must(s.RemoveApp(fixture.Ctx, "shop/proxy"))
		s.Advance(10 * time.Second)
		s.Apply(pinned(composeFile("web=bad | shop.localhost")))
		s.Reach(model.ProjectFailed, "stays closed")

		rollBack(s)

		s.Reach(model.ProjectRunning, "")
		wantHosts(t, s, "proxy shop.localhost")
	})
}

// An app can't be rolled back to a release that ran behind a proxy until its domain has a login.
func TestRollback_OfOneAppDoesNotExposeItsReleaseFromBehindTheProxy(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=open", "proxy | shop.localhost"))
		s.Up(composeFile("web | shop.localhost"))

		_, err := s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/web"})

		fixture.WantCode(t, err, model.Conflict)
		fixture.WantText(t, err, "run muster project rollback shop, or first give that domain a login")

		login := hostInput("shop.localhost login")
		deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "web", Hosts: []model.HostInput{login}})
		_, err = s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/web"})
		fixture.NoError(t, err)
	})
}

// An app can't be rolled back to a release that ran behind a login which its domain no longer has.
func TestRollback_OfOneAppNeedsTheLoginThatWasLiftedSince(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=old | shop.localhost login"))
		s.Up(composeFile("web=new | shop.localhost"), model.WarnPathOpened)

		_, err := s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/web"})

		fixture.WantCode(t, err, model.Conflict)
		fixture.WantText(t, err, "release 1 of web was deployed behind a login, which shop.localhost no longer has")
	})
}

// The refusal names both ways.
func TestRollback_ReturnsToTheOldCodeTogetherWithItsLogin(t *testing.T) {
	for name, takeBack := range map[string]func(*testing.T, *fixture.Shop){
		"of the project": func(_ *testing.T, s *fixture.Shop) { rollBack(s) },
		"of the app, with the login restored first": func(t *testing.T, s *fixture.Shop) {
			login := hostInput("shop.localhost login")
			deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "web", Hosts: []model.HostInput{login}})
			_, err := s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/web"})
			fixture.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web=old | shop.localhost login"))
				s.Up(composeFile("web=new | shop.localhost"), model.WarnPathOpened)

				takeBack(t, s)

				wantHosts(t, s, "web shop.localhost login")
			})
		})
	}
}

// If a domain stays with the proxy because its new app fails, the update's new login applies there.
func TestOldRelease_ANewLoginAppliesAtTheProxy(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=open", "proxy | shop.localhost"))

		s.Apply(composeFile("web=bad | shop.localhost login"))
		s.Reach(model.ProjectFailed, "")

		wantHosts(t, s, "proxy shop.localhost login")
	})
}

// pinned returns a project whose domains are pinned, as by muster up --host.
func pinned(in model.ApplyProjectInput) model.ApplyProjectInput {
	for _, app := range in.Apps {
		for k := range app.App.Hosts {
			app.App.Hosts[k].Pinned = new(true)
		}
	}
	return in
}

// liftLogin does what muster deploy shop/web --host shop.localhost,public does.
func liftLogin(t *testing.T, s *fixture.Shop) {
	t.Helper()
	lifted := model.HostInput{Host: "shop.localhost", Public: new(true), Pinned: new(true)}
	deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "web", Hosts: []model.HostInput{lifted}})
	s.Advance(5 * time.Second)
}

// The shop had a password until its launch. Its old code has been public since, so a rollback must not lock it again.
func TestRollback_RestoresNoLoginThatWasLiftedForTheOldCode(t *testing.T) {
	for name, update := range map[string]model.ApplyProjectInput{
		"only the worker changes": composeFile("web=old", "worker=new"),
		"web changes too":         composeFile("web=new", "worker=new"),
	} {
		t.Run(name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web=old | shop.localhost login", "worker"))
				liftLogin(t, s)
				s.Up(update)

				rollBack(s)

				wantHosts(t, s, "web shop.localhost")
			})
		})
	}
}

func TestRollback_RestoresTheLoginOfAPinnedDomainThatWasLiftedForTheNewCode(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(pinned(composeFile("web=old | shop.localhost login")))
		s.Up(composeFile("web=new"))
		liftLogin(t, s)

		rollBack(s)

		wantHosts(t, s, "web shop.localhost login")
	})
}

// A project's rollback brings back a pinned path with a login that the update had removed.
func TestRollback_RestoresAPinnedPathThatGuardedTheOldCode(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(pinned(composeFile("web=old | shop.localhost, shop.localhost/admin login")))
		update := composeFile("web=new")
		update.Apps[0].App.RemoveHosts = []string{"shop.localhost/admin"}
		s.Up(update, model.WarnPathOpened)
		wantHosts(t, s, "web shop.localhost")

		rollBack(s)

		wantHosts(t, s, "web shop.localhost", "web shop.localhost/admin login")
	})
}

// If an update replaced a pinned domain's login with forward authentication and failed, a rollback restores the login.
func TestRollback_ReplacesTheFailedForwardAuthenticationOfAPinnedDomain(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(pinned(composeFile("web | shop.localhost login")))
		update := pinned(composeFile("web | shop.localhost sso", "auth=bad"))
		update.Apps[0].App.Hosts[0].Logins = []string{}
		s.Apply(update)
		s.Reach(model.ProjectFailed, "")

		rollBack(s)

		wantHosts(t, s, "web shop.localhost login")
	})
}

// The domain has moved to api before the update of api, so the old code of api has served it.
func TestRollback_LeavesADomainThatTheOldCodeHasServed(t *testing.T) {
	for name, takeBack := range map[string]func(*testing.T, *fixture.Shop){
		"of the project": func(_ *testing.T, s *fixture.Shop) { rollBack(s) },
		"of the app": func(t *testing.T, s *fixture.Shop) {
			_, err := s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/api"})
			fixture.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(pinned(composeFile("web | shop.localhost", "api=old")))
				moved := model.HostInput{Host: "shop.localhost", Port: new(80), Pinned: new(true)}
				deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "web", RemoveHosts: []string{"shop.localhost"}})
				deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "api", Hosts: []model.HostInput{moved}})
				s.Up(composeFile("web", "api=new"))

				takeBack(t, s)

				wantHosts(t, s, "api shop.localhost")
			})
		})
	}
}

// An app can't be rolled back to a release whose path with a login has since been removed.
func TestRollback_OfOneAppNeedsTheProtectedPathThatWasRemovedSince(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=old | shop.localhost, shop.localhost/admin login"))
		s.Up(composeFile("web=new | shop.localhost"), model.WarnPathOpened)

		_, err := s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/web"})

		fixture.WantCode(t, err, model.Conflict)
		fixture.WantText(t, err, "behind a login, which shop.localhost/admin no longer has")
	})
}

// A rollback to a version whose domain was withheld withholds the domain again.
func TestRollback_WithholdsADomainAgainForCodeThatWasNeverServed(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=old | shop.localhost withheld"))
		s.Up(composeFile("web=new | shop.localhost"))

		rollBack(s)

		wantHosts(t, s, "web shop.localhost withheld")
	})
}

// A failed update has left a pinned domain closed. The next update does not name that domain, so it stays closed, and the
// project must not be called RUNNING. Both fixes that muster advises end the outage.
func TestOldRelease_AProjectWithAClosedDomainIsDegraded(t *testing.T) {
	t.Parallel()
	withoutDomain := composeFile("web=open")
	withoutDomain.Apps[0].App.RemoveHosts = []string{"shop.localhost"}
	for advice, c := range map[string]struct {
		request model.ApplyProjectInput
		want    string
	}{
		"muster up --host web=shop.localhost": {pinned(composeFile("web | shop.localhost")), "web"},
		"--remove-host shop.localhost":        {withoutDomain, "404"},
	} {
		t.Run(advice, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web=open"))
				s.Apply(pinned(composeFile("web=bad | shop.localhost")))
				s.Reach(model.ProjectFailed, "stays closed")

				s.Apply(composeFile("web=open"))
				s.Reach(model.ProjectDegraded, "shop.localhost answers 403")
				s.Has(s.Explain("shop/web"), advice)

				s.Up(c.request)
				fixture.Equal(t, "the answer", []string{c.want}, visit(s, "shop.localhost"))
			})
		})
	}
}

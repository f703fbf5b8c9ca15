package hosts_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// guardedUpdate moves the login of web to a new service. Only the flags of one request say so, and not the file.
type guardedUpdate struct {
	name, service string
	file          []string
	withFlags     func() model.ApplyProjectInput
	answer        string // after the success
}

func guardedUpdates() []guardedUpdate {
	return []guardedUpdate{{
		name:      "forward authentication",
		service:   "auth",
		file:      []string{"web=open", "auth"},
		withFlags: func() model.ApplyProjectInput { return pinned(composeFile("web=open | shop.localhost sso", "auth")) },
		answer:    "open sso",
	}, {
		name:    "proxy",
		service: "proxy",
		file:    []string{"web=open", "proxy web:STARTED"},
		withFlags: func() model.ApplyProjectInput {
			in := pinned(composeFile("web=open", "proxy web:STARTED | shop.localhost"))
			in.Apps[0].App.RemoveHosts = []string{"shop.localhost"}
			return in
		},
		answer: "proxy>open",
	}}
}

// failAndRepair lets the update fail, and corrects the new service for the next request.
func (c guardedUpdate) failAndRepair(s *fixture.Shop) {
	s.Up(pinned(composeFile("web | shop.localhost")))
	s.Acts[c.service] = "fail"
	s.Apply(c.withFlags())
	s.Reach(model.ProjectFailed, "")
	s.Advance(time.Minute)
	delete(s.Acts, c.service)
}

func wantNeverOpen(t *testing.T, s *fixture.Shop) {
	t.Helper()
	fixture.Equal(t, "whether a stranger reaches open", false, slices.Contains(watchVisitor(s, "shop.localhost"), "open"))
}

// Whatever happens after the failure, muster up without flags completes the update, and no stranger reaches the release
// without a login.
func TestSafeguard_TheNextUpdateContinuesIt(t *testing.T) {
	t.Parallel()
	unlessRefused := func(s *fixture.Shop, err error) {
		if err != nil {
			fixture.WantCode(s.T, err, model.Conflict)
		}
	}
	upOnly := func(s *fixture.Shop, name string, lines ...string) {
		unlessRefused(s, fixture.ErrOf3(s.Versions.Apply(fixture.Ctx, onlyService(name, composeFile(lines...)))))
	}
	for name, meanwhile := range map[string]func(*fixture.Shop, guardedUpdate){
		"nothing":                 func(*fixture.Shop, guardedUpdate) {},
		"a restart of the server": func(s *fixture.Shop, _ guardedUpdate) { s.RestartServer() },
		"a rollback":              func(s *fixture.Shop, _ guardedUpdate) { rollBack(s) },
		"up for web":              func(s *fixture.Shop, c guardedUpdate) { upOnly(s, "web", c.file...) },
		"up for the new service":  func(s *fixture.Shop, c guardedUpdate) { upOnly(s, c.service, c.file...) },
		"up for another service, and then for web": func(s *fixture.Shop, c guardedUpdate) {
			upOnly(s, "worker", append(c.file, "worker")...)
			s.Advance(time.Minute)
			upOnly(s, "web", append(c.file, "worker")...)
		},
		"up for another service, and a rollback of web to the failed release": func(s *fixture.Shop, c guardedUpdate) {
			upOnly(s, "worker", append(c.file, "worker")...)
			s.Advance(time.Minute)
			in := model.RollbackAppInput{ID: "shop/web", Release: 2}
			unlessRefused(s, fixture.ErrOf(s.Apps.RollbackApp(fixture.Ctx, in)))
		},
		"a rollback to the failed version": func(s *fixture.Shop, _ guardedUpdate) {
			rollBack(s)
			s.Reach(model.ProjectRunning, "")
			in := model.RollbackProjectInput{Name: "shop", Version: 2}
			unlessRefused(s, fixture.ErrOf3(s.Versions.Rollback(fixture.Ctx, in)))
		},
		"a second failure": func(s *fixture.Shop, c guardedUpdate) {
			s.Acts[c.service] = "fail"
			s.Apply(composeFile(c.file...))
			s.Reach(model.ProjectFailed, "")
			delete(s.Acts, c.service)
		},
		"a restart of web": func(s *fixture.Shop, _ guardedUpdate) {
			unlessRefused(s, fixture.ErrOf(s.Apps.RestartApp(fixture.Ctx, model.RestartAppInput{ID: "shop/web"})))
		},
		"a deployment of web": func(s *fixture.Shop, _ guardedUpdate) {
			in := model.DeployAppInput{Project: "shop", Name: "web", Env: model.Map{"A": "b"}}
			in.Command = []string{"open"}
			unlessRefused(s, fixture.ErrOf(s.Apps.DeployApp(fixture.Ctx, in)))
		},
		"a new header": func(s *fixture.Shop, _ guardedUpdate) {
			header := []model.HostInput{hostInput("shop.localhost header")}
			deployApp(s.T, s, model.DeployAppInput{
				Project:     "shop",
				Name:        "web",
				Hosts:       header,
				Acknowledge: []string{model.WarnPathOpened},
			})
		},
		"the removal of the new service": func(s *fixture.Shop, c guardedUpdate) {
			s.Must(s.RemoveApp(fixture.Ctx, appID(s, c.service)))
		},
		"down": func(s *fixture.Shop, _ guardedUpdate) {
			s.Must(s.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"}))
		},
	} {
		for _, c := range guardedUpdates() {
			t.Run(c.name+"/after "+name, func(t *testing.T) {
				withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
					c.failAndRepair(s)
					meanwhile(s, c)
					wantNeverOpen(t, s)

					s.Apply(composeFile(c.file...))

					wantNeverOpen(t, s)
					fixture.Equal(t, "the answer in the end", []string{c.answer}, visit(s, "shop.localhost"))
					s.Reach(model.ProjectRunning, "")
					s.Has(s.Up(composeFile(c.file...)).Warnings, "!shop.localhost")
					s.WritesNothing()
				})
			})
		}
	}
}

// The file no longer has the new service. Only the previous release of web may then have the domain without consent.
func TestSafeguard_WithoutItsServiceIsARiskForNewCode(t *testing.T) {
	t.Parallel()
	for _, c := range guardedUpdates() {
		t.Run(c.name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				c.failAndRepair(s)

				refusal := s.Refuses(composeFile("web=open", "gate"), model.Conflict, "PATH_OPENED:shop.localhost")
				s.Has(model.RisksOf(refusal), "muster up --host ")

				s.Has(s.Up(composeFile("web")).Warnings, "shop.localhost stays as it is")
				s.Has(s.Up(composeFile("web=web2", c.service)).Warnings, "!shop.localhost")
				wantHosts(t, s, "web shop.localhost")
			})
		})
	}
}

// The next file is the previous one, whose release open needs the password or the proxy.
func TestSafeguard_NothingThatOpensADomainIsContinued(t *testing.T) {
	t.Parallel()
	t.Run("the end of a password", func(t *testing.T) {
		withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
			s.Up(pinned(composeFile("web=open | shop.localhost login")))
			update := pinned(composeFile("web=bad | shop.localhost"))
			update.Apps[0].App.Hosts[0].Public = new(true)
			s.Apply(update)
			s.Reach(model.ProjectFailed, "")

			s.Has(s.Up(composeFile("web=open")).Warnings, "shop.localhost stays as it is")

			wantHosts(t, s, "web shop.localhost login")
		})
	})
	t.Run("a move away from the proxy", func(t *testing.T) {
		withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
			s.Up(pinned(composeFile("web=open", "proxy web:STARTED | shop.localhost")))
			update := pinned(composeFile("web=bad | shop.localhost", "proxy web:STARTED"))
			update.Apps[1].App.RemoveHosts = []string{"shop.localhost"}
			s.Apply(update, model.WarnSiteClosed)
			s.Reach(model.ProjectFailed, "")

			s.Apply(composeFile("web=open", "proxy web:STARTED"))

			wantNeverOpen(t, s)
		})
	})
}

// Giving a pinned domain to another app is refused with one command that both adds and removes the domain.
func TestSafeguard_TheAdviceForATakenDomainKeepsTheSiteUp(t *testing.T) {
	withFailingShop(t, func(_ *testing.T, s *fixture.Shop) {
		s.Up(pinned(composeFile("web | shop.localhost")))

		s.Refuses(pinned(composeFile("web", "proxy | shop.localhost")), model.Conflict,
			"muster up --host proxy=shop.localhost --remove-host web=shop.localhost")
	})
}

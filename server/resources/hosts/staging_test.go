package hosts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// stagingFile returns what muster up -p staging sends for a composeFile. Each flag is a value of --host.
func stagingFile(file []string, flags ...string) model.ApplyProjectInput {
	in := composeFile(file...)
	in.Name = "staging"
	for _, flag := range flags {
		service, domain, _ := strings.Cut(flag, "=")
		k := slices.IndexFunc(in.Apps, func(a model.ProjectAppInput) bool { return a.App.Name == service })
		h := hostInput(domain)
		h.Pinned = new(true)
		in.Apps[k].App.Hosts = append(in.Apps[k].App.Hosts, h)
	}
	return in
}

// upStaging applies an input without consent to any risk, lets it roll out, and returns its warnings as text.
func upStaging(t *testing.T, s *fixture.Shop, in model.ApplyProjectInput) (warnings string) {
	t.Helper()
	for _, w := range s.Apply(in).Warnings {
		warnings += w.Message + "\n"
	}
	s.Advance(2 * time.Minute)
	return warnings
}

// wantHostsIn compares the domains of a project, each as "APP DOMAIN" with its restrictions.
func wantHostsIn(t *testing.T, s *fixture.Shop, project string, want ...string) {
	t.Helper()
	var all []string
	for a := range appstate.AppsIn(s.View(), project) {
		for _, h := range hosts.InputsOf(s.View(), a.ID) {
			all = append(all, a.Name+" "+h.Host+
				fixture.When(len(h.Logins) > 0, " login")+
				fixture.When(len(h.AllowFrom) > 0, " office")+
				fixture.When(hosts.IsWithheld(h), " withheld"))
		}
	}
	slices.Sort(all)
	fixture.Equal(t, "the domains of "+project, want, all)
}

// If a staging project asks for production's domain, the refusal advises another domain and never --remove-host.
func TestStaging_TheRefusalAdvisesAnotherDomainAndNoRemoval(t *testing.T) {
	withFailingShop(t, func(_ *testing.T, s *fixture.Shop) {
		file := []string{"web | shop.localhost"}
		s.Up(composeFile(file...))

		refusal := s.Refuses(stagingFile(file), model.Conflict, "muster up -p staging --host web=DOMAIN")
		s.Has(refusal.Error(), "!--remove-host")

		refusal = s.Refuses(stagingFile([]string{"web"}, "web=shop.localhost"), model.Conflict, "choose another domain")
		s.Has(refusal.Error(), "!--remove-host")
	})
}

// Staging must be no more open than production, so its domain gets the restrictions and the paths of the original.
func TestStaging_APinnedDomainReplacesThatOfTheFile(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name              string
		file, flags, want []string
	}{{
		name:  "with its restrictions",
		file:  []string{"web | shop.localhost office"},
		flags: []string{"web=test.localhost"},
		want:  []string{"web test.localhost office"},
	}, {
		name:  "with the paths of all services",
		file:  []string{"web | shop.localhost, shop.localhost/admin login", "api | shop.localhost/api office"},
		flags: []string{"web=test.localhost"},
		want:  []string{"api test.localhost/api office", "web test.localhost", "web test.localhost/admin login"},
	}, {
		name:  "without redirects and other domains",
		file:  []string{"web | www.localhost redirect, shop.localhost login", "admin | admin.localhost"},
		flags: []string{"web=test.localhost"},
		want:  []string{"web test.localhost login"},
	}, {
		name:  "at a path",
		file:  []string{"web | shop.localhost", "api | api.localhost login"},
		flags: []string{"web=test.localhost", "api=test.localhost/api"},
		want:  []string{"api test.localhost/api login", "web test.localhost"},
	}, {
		name:  "with a protection that muster cannot translate",
		file:  []string{"web | shop.localhost withheld"},
		flags: []string{"web=test.localhost"},
		want:  []string{"web test.localhost withheld"},
	}} {
		t.Run(c.name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile(c.file...))

				warnings := upStaging(t, s, stagingFile(c.file, c.flags...))
				s.Has(warnings, "in place of those in the file")
				wantHostsIn(t, s, "staging", c.want...)

				warnings = upStaging(t, s, stagingFile(c.file))
				s.Has(warnings, "!in place of those in the file")
				wantHostsIn(t, s, "staging", c.want...)
			})
		})
	}
}

// A staging project that is removed and started again keeps its own domain and takes none of the file's, even free
// ones.
func TestStaging_TakesNoDomainThatProductionLacksForNow(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		file := []string{"web | shop.localhost"}
		s.Up(composeFile(file...))
		upStaging(t, s, stagingFile(file, "web=test.localhost"))
		for _, name := range []string{"shop", "staging"} {
			s.Must(s.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: name}))
		}
		s.Advance(2 * time.Minute)
		s.ReopenServer(t, fixture.Setup{})

		warnings := upStaging(t, s, stagingFile([]string{"web | shop.localhost, new.localhost"}))

		s.Has(warnings, "does not serve shop.localhost, new.localhost")
		wantHostsIn(t, s, "staging", "web test.localhost")
	})
}

// The new release of web expects the proxy, in staging as in production.
func TestStaging_ThePinnedDomainFollowsTheFile(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		file := []string{"web | shop.localhost"}
		s.Up(composeFile(file...))
		upStaging(t, s, stagingFile(file, "web=test.localhost"))

		file = []string{"web=open", "proxy web:STARTED | shop.localhost office"}
		s.Refuses(onlyService("web", stagingFile(file)), model.Conflict, "the file moves test.localhost")
		upStaging(t, s, stagingFile(file))

		wantHostsIn(t, s, "staging", "proxy test.localhost office")
		wantHostsIn(t, s, "shop", "web shop.localhost")
	})
}

// A mistaken domain must not cost a project the domains that it serves.
func TestStaging_AProjectThatServesItsFileReplacesNothing(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web | shop.localhost"))
		upStaging(t, s, stagingFile([]string{"web | own.localhost"}))

		in := stagingFile([]string{"web | own.localhost, shop.localhost"}, "web=test.localhost")
		s.Refuses(in, model.Conflict, "has the domain shop.localhost")

		wantHostsIn(t, s, "staging", "web own.localhost")
	})
}

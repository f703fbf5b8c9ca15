package problems_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/externalcheck"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// externalSite is a server without nodes, whose checks reach simulated hosts.
type externalSite struct {
	*fixture.Server
	t     *testing.T
	hosts *outside.Hosts
	setup fixture.Setup
}

func checking(hosts *outside.Hosts) func(*registry.Registry) {
	return func(r *registry.Registry) { r.NewChecker = externalcheck.Network(hosts.Dial).NewChecker }
}

func withExternals(t *testing.T, test func(*testing.T, *externalSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &externalSite{t: t, hosts: &outside.Hosts{}}
		s.setup = fixture.Setup{Dir: t.TempDir(), Opened: checking(s.hosts)}
		s.Server = fixture.Open(t, s.setup)
		test(t, s)
	})
}

func (s *externalSite) restartAfter(downtime time.Duration) {
	s.Stop()
	time.Sleep(downtime)
	s.Server = fixture.Open(s.t, s.setup)
}

// hostAt returns the address of a simulated host.
func hostAt(number int) string { return fmt.Sprint("198.51.100.", number) }

func database(host int) model.RegisterServiceInput {
	checks := []model.Check{{Name: "tcp", Kind: model.TCPCheck}}
	return model.RegisterServiceInput{Name: "db", Address: hostAt(host), Port: 5432, Checks: checks}
}

func lease(host int) model.RegisterServiceInput {
	in := database(host)
	in.Checks, in.RemoveAfter = []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: 30 * time.Second}}, time.Minute
	return in
}

func sendingSecret() []model.Check {
	return []model.Check{{Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{{Name: "Authorization", Secret: "token"}}}}
}

func (s *externalSite) registerAs(caller context.Context, in model.RegisterServiceInput, want model.Code) *model.Service {
	s.t.Helper()
	service, _, err := s.RegisterService(caller, in)
	fixture.WantCode(s.t, err, want)
	return service
}

func (s *externalSite) add(inputs ...model.RegisterServiceInput) {
	s.t.Helper()
	for _, in := range inputs {
		s.registerAs(fixture.Ctx, in, "")
	}
}

func (s *externalSite) updateAs(caller context.Context, in model.UpdateServiceInput, want model.Code) {
	s.t.Helper()
	fixture.WantCode(s.t, fixture.ErrOf3(s.UpdateService(caller, in)), want)
}

func (s *externalSite) renewAs(caller context.Context, id model.ServiceID, want model.Code) {
	s.t.Helper()
	_, err := s.ReportCheck(caller, model.ReportCheckInput{ServiceID: id, Check: "alive", Status: model.CheckOK})
	fixture.WantCode(s.t, err, want)
}

func (s *externalSite) key(name string, role model.Role, scope *model.KeyScope) context.Context {
	_, text := s.MustCreateKey(s.t, model.CreateAccessKeyInput{Name: name, Role: role, Scope: scope})
	return s.Holder(s.t, text)
}

func maintain(t *testing.T, server *fixture.Server, in model.SetMaintenanceInput) *model.SetMaintenancePayload {
	t.Helper()
	result, err := server.SetMaintenance(fixture.Ctx, in)
	fixture.WantCode(t, err, "")
	return result
}

// wantFeed waits, and compares the numbers of the hosts that the feed has for db. A stale one has a question mark.
func (s *externalSite) wantFeed(after time.Duration, want string) {
	s.t.Helper()
	time.Sleep(after)
	var got []string
	for _, e := range fixture.Entries(s.t, s.Server, "db") {
		got = append(got, e.Address[strings.LastIndex(e.Address, ".")+1:]+fixture.When(e.Status == model.EntryStale, "?"))
	}
	fixture.Equal(s.t, "the feed", want, strings.Join(got, " "))
}

// wantCauses compares the codes of the problems that follow from no other.
func (s *externalSite) wantCauses(want ...string) {
	s.t.Helper()
	var got []string
	for _, p := range s.WhyCluster(fixture.Ctx).Problems {
		got = append(got, p.Code)
	}
	fixture.Equal(s.t, "the problems", want, got)
}

// reachOutside lets the server of a cluster check simulated hosts, and registers some services.
func (p *faultyCluster) reachOutside(hosts *outside.Hosts, inputs ...model.RegisterServiceInput) *externalSite {
	p.setup.Opened = checking(hosts)
	reopen(p.AlertCluster, p.setup)
	s := &externalSite{Server: p.Server, t: p.T, hosts: hosts}
	s.add(inputs...)
	p.run(5 * time.Second)
	return s
}

func externalPlants() map[string]faultSwitch {
	hosts, deniesPing := &outside.Hosts{}, &atomic.Bool{}
	return map[string]faultSwitch{
		"SERVER_CUT_OFF": func(p *faultyCluster, on bool) {
			if on {
				p.reachOutside(hosts, database(1), database(2), database(3))
			}
			hosts.Set(fixture.When(on, outside.Silent), hostAt(1), hostAt(2))
		},
		"CHECK_WARNING": func(p *faultyCluster, on bool) {
			if on {
				hosts.Answer(hostAt(9), "220 ready\r\n")
				p.reachOutside(hosts, withChecks(database(9), model.Check{Kind: model.TCPCheck, TLS: true}))
				return
			}
			plain := model.UpdateServiceInput{ID: "db", Checks: []model.Check{{Name: "c", Kind: model.TCPCheck}}}
			fixture.WantCode(p.T, fixture.ErrOf3(p.UpdateService(fixture.Ctx, plain)), "")
		},
		"SERVER_CANNOT_PING": func(p *faultyCluster, on bool) {
			if on {
				p.setup.Opened = pinging(hosts, deniesPing)
				reopen(p.AlertCluster, p.setup)
				(&externalSite{Server: p.Server, t: p.T}).add(withChecks(database(8), model.Check{Kind: model.PingCheck}))
				p.run(5 * time.Second)
			}
			deniesPing.Store(on)
		},
		"SERVICE_IN_MAINTENANCE": func(p *faultyCluster, on bool) {
			if on {
				p.reachOutside(hosts, database(1))
			}
			maintain(p.T, p.Server, model.SetMaintenanceInput{ServiceID: "db", End: !on})
		},
		"CHECK_SECRET_MISSING": func(p *faultyCluster, on bool) {
			fixture.SetSecret(p.T, p.Registry, "token", "one line")
			if on {
				app := fixture.WebApp(1)
				app.Checks = sendingSecret()
				p.Runs(app)
				fixture.SetSecret(p.T, p.Registry, "token", "two\nlines")
			}
		},
	}
}

package externaluse_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/appclaims"
)

func external(name, address string, port int) *model.Service {
	return &model.Service{
		Name:     name,
		Status:   model.ServiceRunning,
		Health:   model.HealthOK,
		External: &model.External{Address: address},
		ServiceSettings: model.ServiceSettings{
			Port:               port,
			RegisterWhenStable: []model.RegistrationSpec{{Cluster: "main", Protocol: "tcp"}},
		},
	}
}

func viewOf(t testing.TB, services ...*model.Service) state.View {
	for k, service := range services {
		service.ID = model.ServiceIDOf(int64(k + 1))
	}
	apps := []*model.App{{ID: "app-1", Project: "shop", Name: "cache"}}
	commits := state.NewCommitter(state.CommitterOptions{
		Extension: appclaims.Extension(),
	})
	if err := commits.Load(&model.State{Services: services, Apps: apps}, time.Now()); err != nil {
		t.Fatal(err)
	}
	return commits.Snapshot()
}

func someServices(t testing.TB) *externaluse.Index {
	return externaluse.NewIndex(viewOf(t,
		external("ledger", "10.0.0.6", 5432),
		external("mail", "10.0.0.7", 25),
		external("ldap", "10.0.0.7", 389),
		external("search", "search.example", 9200),
		external("six", "2001:db8::6", 5432),
		external("local", "127.0.0.1", 6379),
		external("namesake", "cache", 6379),
	))
}

func usesOf(index *externaluse.Index, project, variables string) []externaluse.Use {
	release := &model.Release{Env: model.Map{}}
	for line := range strings.SplitSeq(variables, "\n") {
		name, value, _ := strings.Cut(line, "=")
		release.Env[name] = value
	}
	return index.OfRelease(project, release)
}

// An environment variable uses an external service if it has the whole feed name, or an address that identifies the
// service together with any port given.
func TestOfRelease_FindsNamesAndAddresses(t *testing.T) {
	index := someServices(t)
	for variables, want := range map[string]string{
		"DB=ledger.main.feed.internal":                            "ledger.main.feed.internal",
		"DB=postgres://u:1234@LEDGER.main.feed.internal.:5432/db": "ledger.main.feed.internal",
		"DB=_db._tcp.ledger.main.feed.internal":                   "ledger.main.feed.internal",
		"DB=ledger":                                               "",
		"DB=old-ledger.main.feed.internal":                        "",
		"DB=ledger.main.feed.internal.example":                    "",
		"DB=ledger.test.feed.internal":                            "",
		"DB=10.0.0.6:5432\nSAME=10.0.0.6":                         "10.0.0.6:5432",
		"DB=10.0.0.6\nPORT=80":                                    "10.0.0.6:5432",
		"DB=10.0.0.6:6379":                                        "",
		"DB_HOST=10.0.0.6\nDB_PORT=6379":                          "",
		"DB=10.0.0.60:5432\nOTHER=110.0.0.6":                      "",
		"SMTP=10.0.0.7":                                           "",
		"SMTP=10.0.0.7\nOTHER=db:25":                              "",
		"SMTP=10.0.0.7\nSMTP_PORT=25":                             "10.0.0.7:25",
		"DSN=host=10.0.0.7 port=389":                              "10.0.0.7:389",
		"URLS=http://search.example:9200,10.0.0.7:25":             "search.example:9200 10.0.0.7:25",
		"DB=[2001:db8:0::6]:5432":                                 "[2001:db8::6]:5432",
		"DB=2001:db8::6":                                          "[2001:db8::6]:5432",
		"OWN_CONTAINER=127.0.0.1:6379\nOWN_APP=cache:6379":        "",
	} {
		var targets []string
		for _, use := range usesOf(index, "shop", variables) {
			targets = append(targets, use.Target)
		}
		if got := strings.Join(targets, " "); got != want {
			t.Errorf("the uses in %q = %q, want %q", variables, got, want)
		}
	}
}

// The label of a use by address includes the service's name only in the default project.
func TestLabel_HasOnlyWhatTheKeyOfTheProjectMayKnow(t *testing.T) {
	for _, c := range []struct{ project, variable, want string }{
		{"shop", "DB=ledger.main.feed.internal", "the external service ledger"},
		{"shop", "DB=10.0.0.6", "the external service at 10.0.0.6:5432"},
		{model.DefaultProject, "DB=10.0.0.6", "the external service ledger at 10.0.0.6:5432"},
	} {
		if got := usesOf(someServices(t), c.project, c.variable)[0].Label; got != c.want {
			t.Errorf("the label for %s in %s = %q, want %q", c.variable, c.project, got, c.want)
		}
	}
}

// A use by name is down if no service of that name is healthy or silent, and a use by address only if that service
// fails without being silent.
func TestUse_IsDownOnlyWithoutAHealthyService(t *testing.T) {
	states := map[string]func(*model.Service){
		"healthy":     func(*model.Service) {},
		"refusing":    func(s *model.Service) { s.Health = model.HealthBad },
		"warning":     func(s *model.Service) { s.Health = model.HealthWarning },
		"silent":      func(s *model.Service) { s.Health, s.External.SilentSince = model.HealthBad, time.Now() },
		"maintenance": func(s *model.Service) { s.Maintenance = &model.Maintenance{} },
	}
	for _, c := range []struct {
		services          string
		byName, byAddress string // the address is that of the first service
	}{
		{"healthy", "up", "up"},
		{"refusing", "down", "down"},
		{"refusing healthy", "up", "down"},
		{"refusing silent", "silent", "down"},
		{"silent", "silent", "silent"},
		{"warning", "down", "up"},
		{"maintenance", "down", "up"},
	} {
		var services []*model.Service
		for k, name := range strings.Fields(c.services) {
			services = append(services, external("db", fmt.Sprint("10.0.0.", k+1), 5432))
			states[name](services[k])
		}
		var got []string
		for _, use := range usesOf(externaluse.NewIndex(viewOf(t, services...)), "shop", "A=db.main.feed.internal\nB=10.0.0.1") {
			got = append(got, map[[2]bool]string{{}: "up", {true, false}: "down", {false, true}: "silent"}[[2]bool{use.IsDown, use.IsSilent}])
		}
		if want := []string{c.byName, c.byAddress}; !slices.Equal(got, want) {
			t.Errorf("with the services %q, the uses are %q, want %q", c.services, got, want)
		}
	}
}

func FuzzOfRelease_FindsAUseWhateverSurroundsIt(f *testing.F) {
	for _, seed := range []string{"", "[", "[::1", "a:99999999999999999999", "10.0.0.6:", "\x00\xff"} {
		f.Add(seed, seed)
	}
	index := someServices(f)
	f.Fuzz(func(t *testing.T, before, after string) {
		release := &model.Release{Env: model.Map{"DB": before + " ledger.main.feed.internal " + after}}
		isLedger := func(use externaluse.Use) bool { return use.Target == "ledger.main.feed.internal" }
		if !slices.ContainsFunc(index.OfRelease("shop", release), isLedger) {
			t.Errorf("no use was found in %q", release.Env["DB"])
		}
	})
}

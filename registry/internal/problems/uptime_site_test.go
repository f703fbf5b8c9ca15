package problems_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/store"
)

const oneDay = 24 * time.Hour

// uptimeSite is a cluster with one node and external services.
type uptimeSite struct {
	*fixture.Cluster
	t *testing.T
}

func withUptime(t *testing.T, test func(*uptimeSite)) {
	t.Parallel()
	fixture.WithCluster(t, []int{8192}, func(t *testing.T, cluster *fixture.Cluster) {
		s := &uptimeSite{cluster, t}
		s.restartAfter(time.Second / 2) // between two passes
		test(s)
	})
}

func (s *uptimeSite) restartAfter(downtime time.Duration) {
	s.Stop()
	time.Sleep(downtime)
	now := func() time.Time { return time.Now().Add(time.Duration(s.Ahead.Load())) }
	setup := fixture.Setup{Dir: s.Dir, Opts: registry.Options{Now: now}, Opened: checking(&outside.Hosts{})}
	s.Server = fixture.Open(s.t, setup)
	s.Returns(s.t, s.Machines[0])
}

// follow lets time pass quickly: the server rests, and notes as a follower does that another one has led.
func (s *uptimeSite) follow(quiet time.Duration) {
	s.Stop()
	database := openDatabase(s.t, s.Dir)
	fixture.WantCode(s.t, database.MarkObserved(fixture.Ctx, time.Now().Add(quiet+time.Second)), "")
	fixture.WantCode(s.t, database.Close(), "")
	s.restartAfter(quiet)
}

// addDatabase registers db with a check that passes until report says otherwise.
func (s *uptimeSite) addDatabase(host int) {
	in := database(host)
	in.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: oneDay}}
	fixture.WantCode(s.t, fixture.ErrOf3(s.RegisterService(fixture.Ctx, in)), "")
	s.AdvanceUnreported(0)
	s.report(host, model.CheckOK)
}

func (s *uptimeSite) report(host int, status model.CheckStatus) {
	s.t.Helper()
	in := model.ReportCheckInput{ServiceID: model.ServiceID("db@" + hostAt(host)), Check: "alive", Status: status}
	_, err := s.ReportCheck(fixture.Ctx, in)
	fixture.WantCode(s.t, err, "")
}

func (s *uptimeSite) failFor(outage time.Duration) {
	s.report(1, model.CheckCritical)
	s.Advance(outage)
	s.report(1, model.CheckOK)
	s.Advance(time.Second)
}

func groupsOf(t testing.TB, caller context.Context, server *fixture.Server, filter model.ServiceGroupFilter) []*model.ServiceGroup {
	t.Helper()
	found, err := server.ServiceGroups(caller, &filter, model.PageInput{First: new(100)}, false)
	fixture.WantCode(t, err, "")
	return found.Nodes()
}

func uptimeOf(t testing.TB, server *fixture.Server, name string) *model.Uptime {
	t.Helper()
	groups := groupsOf(t, fixture.Ctx, server, model.ServiceGroupFilter{Name: &name, WithRemoved: true})
	if len(groups) != 1 {
		t.Fatalf("%d groups are named %s, want 1", len(groups), name)
	}
	uptime, err := groups[0].Uptime(fixture.Ctx, 90)
	fixture.WantCode(t, err, "")
	return uptime
}

func openDatabase(t testing.TB, dir string) *store.Store {
	database, err := fixture.OpenStore(fixture.Ctx, store.Options{Dir: dir})
	fixture.WantCode(t, err, "")
	return database
}

// plantOutages stores groups that have failed for a minute on each of some days before today.
func plantOutages(t testing.TB, dir string, groups, days int) {
	database := openDatabase(t, dir)
	defer database.Close()
	var rows []model.UptimeRow
	for group := range groups {
		for ago := range int64(days) {
			day := time.Now().Unix()/86400 - 1 - ago
			body := fmt.Sprintf(`{"since":%d,"status":0,"totals":[3600,60,0,0,0],"count":1,"outages":[{"began":%d,"ended":%[1]d,`+
				`"reason":"its check tcp is CRITICAL: dial tcp 198.51.100.1:5432: connect: connection refused"}]}`,
				day*86400+3660, day*86400+3600)
			rows = append(rows, model.UptimeRow{GroupID: fmt.Sprint("service/main/db-", group), Day: day, Body: body})
		}
	}
	fixture.WantCode(t, database.SaveUptime(fixture.Ctx, rows, time.Now()), "")
}

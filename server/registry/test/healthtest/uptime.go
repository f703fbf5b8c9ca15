package healthtest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/internal/test/sqlitetest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// UptimeSite is a cluster with one node and external services.
type UptimeSite struct {
	*fixture.Cluster
	T *testing.T
}

const OneDay = 24 * time.Hour

func WithUptime(t *testing.T, test func(*UptimeSite)) {
	t.Parallel()
	fixture.WithCluster(t, []int{8192}, func(t *testing.T, cluster *fixture.Cluster) {
		s := &UptimeSite{cluster, t}
		s.RestartAfter(time.Second / 2) // between two passes
		test(s)
	})
}

func (s *UptimeSite) RestartAfter(downtime time.Duration) {
	s.Stop()
	time.Sleep(downtime)
	now := func() time.Time { return time.Now().Add(time.Duration(s.Ahead.Load())) }
	setup := fixture.Setup{Dir: s.Dir, Opts: registry.Options{Now: now}, Opened: CheckingHosts(&outside.Hosts{})}
	s.Server = fixture.Open(s.T, setup)
	s.Returns(s.T, s.Machines[0])
}

// PassAsFollower lets time pass quickly: the server rests, and notes as a follower does that another one has led.
func (s *UptimeSite) PassAsFollower(quiet time.Duration) {
	s.Stop()
	database := OpenDatabase(s.T, s.Dir)
	fixture.NoError(s.T, database.MarkObserved(fixture.Ctx, time.Now().Add(quiet+time.Second)))
	fixture.NoError(s.T, database.Close())
	s.RestartAfter(quiet)
}

// AddDatabase registers db with a check that passes until ReportDatabase says otherwise.
func (s *UptimeSite) AddDatabase(host int) {
	in := Database(host)
	in.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: OneDay}}
	fixture.NoError(s.T, fixture.ErrOf3(s.RegisterService(fixture.Ctx, in)))
	s.AdvanceUnreported(0)
	s.ReportDatabase(host, model.CheckOK)
}

func (s *UptimeSite) ReportDatabase(host int, status model.CheckStatus) {
	s.T.Helper()
	in := model.ReportCheckInput{ServiceID: model.ServiceID("db@" + HostAt(host)), Check: "alive", Status: status}
	_, err := s.ReportCheck(fixture.Ctx, in)
	fixture.NoError(s.T, err)
}

func (s *UptimeSite) FailFor(outage time.Duration) {
	s.ReportDatabase(1, model.CheckCritical)
	s.Advance(outage)
	s.ReportDatabase(1, model.CheckOK)
	s.Advance(time.Second)
}

func GroupsOf(t testing.TB, caller context.Context, server *fixture.Server, filter model.ServiceGroupFilter) []*model.ServiceGroup {
	t.Helper()
	found, err := server.Insight.ServiceGroups(caller, &filter, model.PageInput{First: new(100)}, false)
	fixture.NoError(t, err)
	wantSameUncounted(t, caller, server, filter, found.Edges)
	return found.Nodes()
}

// wantSameUncounted reads the groups again in uncounted pages of one.
func wantSameUncounted(
	t testing.TB, caller context.Context, server *fixture.Server, filter model.ServiceGroupFilter,
	want []*model.ServiceGroupEdge,
) {
	t.Helper()
	describe := func(edges []*model.ServiceGroupEdge) (lines []string) {
		for _, edge := range edges {
			group := edge.Node
			lines = append(lines, fmt.Sprint(edge.Cursor, group.GroupKey, group.Severity, group.Counts, group.Removed))
		}
		return lines
	}
	var got []*model.ServiceGroupEdge
	page := model.PageInput{First: new(1)}
	for hasMore := true; hasMore; {
		found, err := server.Insight.UncountedServiceGroups(caller, &filter, page)
		fixture.NoError(t, err)
		got = append(got, found.Edges...)
		page.After, hasMore = found.PageInfo.EndCursor, found.PageInfo.HasNextPage
	}
	if !slices.Equal(describe(got), describe(want)) {
		t.Errorf("uncounted groups = %q, want %q", describe(got), describe(want))
	}
}

func UptimeOf(t testing.TB, server *fixture.Server, name string) *model.Uptime {
	t.Helper()
	groups := GroupsOf(t, fixture.Ctx, server, model.ServiceGroupFilter{Name: &name, WithRemoved: true})
	if len(groups) != 1 {
		t.Fatalf("%d groups are named %s, want 1", len(groups), name)
	}
	uptime, err := groups[0].Uptime(fixture.Ctx, 90)
	fixture.NoError(t, err)
	return uptime
}

func OpenDatabase(t testing.TB, dir string) *store.Store {
	sqlitetest.AwaitInterrupts(t)
	database, err := fixture.OpenStore(fixture.Ctx, store.Options{Dir: dir})
	fixture.NoError(t, err)
	return database
}

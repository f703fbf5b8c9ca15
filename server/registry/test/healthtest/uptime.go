package healthtest

import (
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

func OpenDatabase(t testing.TB, dir string) *store.Store {
	sqlitetest.AwaitInterrupts(t)
	database, err := fixture.OpenStore(fixture.Ctx, store.Options{Dir: dir})
	fixture.NoError(t, err)
	return database
}

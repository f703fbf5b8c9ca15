package uptime_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/internal/uptime"
	"github.com/muster-cloud/muster/registry/store"
)

func TestUptime_WritesNothingWhileIdleAndLogsNoChange(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		countWrites := func() int64 {
			time.Sleep(90 * time.Second)
			before, _ := s.Database.RowsChanged(fixture.Ctx)
			time.Sleep(11 * time.Minute)
			after, _ := s.Database.RowsChanged(fixture.Ctx)
			return after - before
		}
		withoutServices := countWrites()
		s.AddServices(healthtest.Database(1))
		time.Sleep(time.Minute)
		head := s.View().Head()
		s.RestartAfter(time.Hour) // records a gap
		fixture.Equal(t, "the written rows", withoutServices, countWrites())
		fixture.Equal(t, "the head of the change log", head, s.View().Head())
		fixture.Equal(t, "not observed", time.Hour, healthtest.UptimeOf(t, s.Server, "db").Unobserved.Round(time.Minute))
		until, _ := s.Database.ObservedUntil(fixture.Ctx)
		if age := time.Since(until); age > time.Minute {
			t.Errorf("a crash would lose %s, want at most a minute", age)
		}
	})
}

func TestUptime_ARestoreCountsTheLostTimeAsNotObserved(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.AddDatabase(1)
		s.Advance(time.Second)
		s.PassAsFollower(10 * time.Hour)
		s.Advance(time.Second)
		backup := filepath.Join(s.Dir, "backup")
		fixture.NoError(s.T, s.Database.Snapshot(fixture.Ctx, backup))
		s.FailFor(5 * time.Second)
		s.PassAsFollower(3 * time.Hour)
		s.Stop()
		fixture.NoError(s.T, os.Rename(backup, filepath.Join(s.Dir, store.FileName)))
		s.RestartAfter(0)
		got := healthtest.UptimeOf(s.T, s.Server, "db")
		fixture.Equal(s.T, "up", 10*time.Hour, got.Up.Round(time.Minute))
		fixture.Equal(s.T, "not observed", 3*time.Hour, got.Unobserved.Round(time.Minute))
	})
}

func TestUptime_AServerThatIsCutOffObservesNothing(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		for host := 1; host <= 3; host++ {
			in := healthtest.Database(host)
			in.Name += fmt.Sprint(host)
			s.AddServices(in)
			time.Sleep(3 * time.Second)
		}
		time.Sleep(time.Minute)
		s.Outside.Set(outside.Silent, healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		time.Sleep(2 * time.Minute)
		s.Outside.Set(fixture.When(false, outside.Silent), healthtest.HostAt(1), healthtest.HostAt(2), healthtest.HostAt(3))
		time.Sleep(time.Minute)
		for _, name := range []string{"db1", "db2", "db3"} {
			if got := healthtest.UptimeOf(t, s.Server, name); got.OutageCount > 0 || got.Unobserved < 90*time.Second {
				t.Errorf("%s has %+v, want no outage and about 2m not observed", name, got.UptimeTotals)
			}
		}
	})
}

func TestUptime_SurvivesAWrongClock(t *testing.T) {
	for name, offset := range map[string]time.Duration{"ahead": 365 * healthtest.OneDay, "behind": -365 * healthtest.OneDay} {
		t.Run(name, func(t *testing.T) {
			healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
				s.AddDatabase(1)
				s.FailFor(5 * time.Second)
				s.Ahead.Store(int64(offset))
				s.FailFor(20 * time.Second)
				s.Ahead.Store(0)
				s.Advance(2 * time.Second)
				s.FailFor(7 * time.Second)
				s.RestartAfter(0)
				fixture.Equal(s.T, "down", 12*time.Second, healthtest.UptimeOf(s.T, s.Server, "db").Down)
			})
		})
	}
}

func TestUptime_DeletesOldDaysAndRemovedGroups(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		countRows := func() (rows int) {
			fixture.NoError(s.T, s.Database.ReadUptime(fixture.Ctx, func(model.UptimeRow) { rows++ }))
			return rows - 1 // that of the gaps
		}
		s.Stop()
		plantOutages(s.T, s.Dir, 1, 100)
		s.RestartAfter(0)
		s.Advance(time.Second)
		s.PassAsFollower(2 * time.Hour)
		s.AddDatabase(1)
		s.Advance(time.Second)
		fixture.Equal(s.T, "the rows of 90 days, the day before, and db", 92, countRows())
		s.PassAsFollower(91 * healthtest.OneDay)
		s.Advance(time.Second)
		s.FailFor(time.Second)
		fixture.Equal(s.T, "the rows of db", 2, countRows())
	})
}

func TestUptime_RemovedGroupsGiveWayAtTheLimit(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.Stop()
		plantOutages(s.T, s.Dir, uptime.MaxGroups, 1)
		s.RestartAfter(0)
		s.Advance(time.Second)
		s.AddDatabase(1)
		s.FailFor(3 * time.Second)
		fixture.Equal(s.T, "down", 3*time.Second, healthtest.UptimeOf(s.T, s.Server, "db").Down)
		all, _ := s.ServiceGroups(fixture.Ctx, &model.ServiceGroupFilter{WithRemoved: true}, model.PageInput{}, false)
		if all.TotalCount() > uptime.MaxGroups {
			s.T.Errorf("%d groups have a history", all.TotalCount())
		}
	})
}

// BenchmarkUptime reads 90 days of a page of 100 groups, among groups that have failed daily. It also reports the time
// until the server serves, the time until it has loaded the history, and the memory of that.
func BenchmarkUptime(b *testing.B) {
	liveMiB := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / (1 << 20)
	}
	for _, groups := range []int{100, 1000} {
		b.Run(fmt.Sprint("groups=", groups), func(b *testing.B) {
			dir := b.TempDir()
			plantOutages(b, dir, groups, 90)
			before := liveMiB()
			began := time.Now()
			server := fixture.Open(b, fixture.Setup{Dir: dir, Opened: healthtest.CheckingHosts(&outside.Hosts{})})
			started := time.Since(began)
			healthtest.UptimeOf(b, server, "db-0")
			loaded := time.Since(began)
			memory := liveMiB() - before
			for group := range groups {
				in := healthtest.Database(1)
				in.Name = fmt.Sprint("db-", group)
				fixture.NoError(b, fixture.ErrOf3(server.RegisterService(fixture.Ctx, in)))
			}
			for b.Loop() {
				for _, group := range healthtest.GroupsOf(b, fixture.Ctx, server, model.ServiceGroupFilter{}) {
					if got, err := group.Uptime(fixture.Ctx, 90); err != nil || got.OutageCount != 89 {
						b.Fatal(got, err)
					}
				}
			}
			b.ReportMetric(memory, "MiB")
			b.ReportMetric(float64(started.Milliseconds()), "start-ms")
			b.ReportMetric(float64(loaded.Milliseconds()), "load-ms")
		})
	}
}

// plantOutages stores groups that have failed for a minute on each of some days before today.
func plantOutages(t testing.TB, dir string, groups, days int) {
	database := healthtest.OpenDatabase(t, dir)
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
	fixture.NoError(t, database.SaveUptime(fixture.Ctx, rows, time.Now()))
}

package problems_test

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
	"github.com/muster-cloud/muster/registry/internal/uptime"
	"github.com/muster-cloud/muster/registry/store"
)

func TestUptime_WritesNothingWhileIdleAndLogsNoChange(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		countWrites := func() int64 {
			time.Sleep(90 * time.Second)
			before, _ := s.Database.RowsChanged(fixture.Ctx)
			time.Sleep(11 * time.Minute)
			after, _ := s.Database.RowsChanged(fixture.Ctx)
			return after - before
		}
		withoutServices := countWrites()
		s.add(database(1))
		time.Sleep(time.Minute)
		head := s.View().Head()
		s.restartAfter(time.Hour) // records a gap
		fixture.Equal(t, "the written rows", withoutServices, countWrites())
		fixture.Equal(t, "the head of the change log", head, s.View().Head())
		fixture.Equal(t, "not observed", time.Hour, uptimeOf(t, s.Server, "db").Unobserved.Round(time.Minute))
		until, _ := s.Database.ObservedUntil(fixture.Ctx)
		if age := time.Since(until); age > time.Minute {
			t.Errorf("a crash would lose %s, want at most a minute", age)
		}
	})
}

func TestUptime_ARestoreCountsTheLostTimeAsNotObserved(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		s.addDatabase(1)
		s.Advance(time.Second)
		s.follow(10 * time.Hour)
		s.Advance(time.Second)
		backup := filepath.Join(s.Dir, "backup")
		fixture.WantCode(s.t, s.Database.Snapshot(fixture.Ctx, backup), "")
		s.failFor(5 * time.Second)
		s.follow(3 * time.Hour)
		s.Stop()
		fixture.WantCode(s.t, os.Rename(backup, filepath.Join(s.Dir, store.FileName)), "")
		s.restartAfter(0)
		got := uptimeOf(s.t, s.Server, "db")
		fixture.Equal(s.t, "up", 10*time.Hour, got.Up.Round(time.Minute))
		fixture.Equal(s.t, "not observed", 3*time.Hour, got.Unobserved.Round(time.Minute))
	})
}

func TestUptime_AServerThatIsCutOffObservesNothing(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		for host := 1; host <= 3; host++ {
			in := database(host)
			in.Name += fmt.Sprint(host)
			s.add(in)
			time.Sleep(3 * time.Second)
		}
		time.Sleep(time.Minute)
		s.hosts.Set(outside.Silent, hostAt(1), hostAt(2), hostAt(3))
		time.Sleep(2 * time.Minute)
		s.hosts.Set(fixture.When(false, outside.Silent), hostAt(1), hostAt(2), hostAt(3))
		time.Sleep(time.Minute)
		for _, name := range []string{"db1", "db2", "db3"} {
			if got := uptimeOf(t, s.Server, name); got.OutageCount > 0 || got.Unobserved < 90*time.Second {
				t.Errorf("%s has %+v, want no outage and about 2m not observed", name, got.UptimeTotals)
			}
		}
	})
}

func TestUptime_SurvivesAWrongClock(t *testing.T) {
	for name, offset := range map[string]time.Duration{"ahead": 365 * oneDay, "behind": -365 * oneDay} {
		t.Run(name, func(t *testing.T) {
			withUptime(t, func(s *uptimeSite) {
				s.addDatabase(1)
				s.failFor(5 * time.Second)
				s.Ahead.Store(int64(offset))
				s.failFor(20 * time.Second)
				s.Ahead.Store(0)
				s.Advance(2 * time.Second)
				s.failFor(7 * time.Second)
				s.restartAfter(0)
				fixture.Equal(s.t, "down", 12*time.Second, uptimeOf(s.t, s.Server, "db").Down)
			})
		})
	}
}

func TestUptime_DeletesOldDaysAndRemovedGroups(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		countRows := func() (rows int) {
			fixture.WantCode(s.t, s.Database.ReadUptime(fixture.Ctx, func(model.UptimeRow) { rows++ }), "")
			return rows - 1 // that of the gaps
		}
		s.Stop()
		plantOutages(s.t, s.Dir, 1, 100)
		s.restartAfter(0)
		s.Advance(time.Second)
		s.follow(2 * time.Hour)
		s.addDatabase(1)
		s.Advance(time.Second)
		fixture.Equal(s.t, "the rows of 90 days, the day before, and db", 92, countRows())
		s.follow(91 * oneDay)
		s.Advance(time.Second)
		s.failFor(time.Second)
		fixture.Equal(s.t, "the rows of db", 2, countRows())
	})
}

func TestUptime_RemovedGroupsGiveWayAtTheLimit(t *testing.T) {
	withUptime(t, func(s *uptimeSite) {
		s.Stop()
		plantOutages(s.t, s.Dir, uptime.MaxGroups, 1)
		s.restartAfter(0)
		s.Advance(time.Second)
		s.addDatabase(1)
		s.failFor(3 * time.Second)
		fixture.Equal(s.t, "down", 3*time.Second, uptimeOf(s.t, s.Server, "db").Down)
		all, _ := s.ServiceGroups(fixture.Ctx, &model.ServiceGroupFilter{WithRemoved: true}, model.PageInput{}, false)
		if all.TotalCount() > uptime.MaxGroups {
			s.t.Errorf("%d groups have a history", all.TotalCount())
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
			server := fixture.Open(b, fixture.Setup{Dir: dir, Opened: checking(&outside.Hosts{})})
			started := time.Since(began)
			uptimeOf(b, server, "db-0")
			loaded := time.Since(began)
			memory := liveMiB() - before
			for group := range groups {
				in := database(1)
				in.Name = fmt.Sprint("db-", group)
				fixture.WantCode(b, fixture.ErrOf3(server.RegisterService(fixture.Ctx, in)), "")
			}
			for b.Loop() {
				for _, group := range groupsOf(b, fixture.Ctx, server, model.ServiceGroupFilter{}) {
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

package registry_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

const (
	leaseTTL = 30 * time.Second
	// The programs of a crowd call in waves, so ten times the programs need ten times as long.
	callersOfWave, waveEvery = 10, 25 * time.Millisecond
)

// leaseCrowd is a server with programs that each hold a lease at an address of their own.
type leaseCrowd struct {
	*fixture.Server
	t          testing.TB
	size       int
	hasOneName bool
	pause      time.Duration // between two waves
	rows       atomic.Int64
}

func openLeaseCrowd(t testing.TB, size int, hasOneName bool) *leaseCrowd {
	crowd := &leaseCrowd{t: t, size: size, hasOneName: hasOneName, pause: waveEvery}
	crowd.Server = openWithChecks(t, t.TempDir(), &crowd.rows)
	return crowd
}

func (c *leaseCrowd) endpoint(number int) (name, address string) {
	return "web" + fixture.When(!c.hasOneName, fmt.Sprint(number)), fmt.Sprintf("198.18.%d.%d", number/250, number%250+1)
}

func (c *leaseCrowd) register(number int) {
	name, address := c.endpoint(number)
	_, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		Name:        name,
		Address:     address,
		Port:        80,
		Checks:      []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: leaseTTL}},
		RemoveAfter: leaseTTL,
	})
	if err != nil {
		c.t.Error(err)
	}
}

func (c *leaseCrowd) report(number int, status model.CheckStatus) {
	name, address := c.endpoint(number)
	report := model.ReportCheckInput{ServiceID: model.ServiceID(name + "@" + address), Check: "alive", Status: status}
	if _, err := c.ReportCheck(fixture.Ctx, report); err != nil {
		c.t.Error(err)
	}
}

func (c *leaseCrowd) renew(number int) { c.report(number, model.CheckOK) }

// inWaves lets each program make one call.
func (c *leaseCrowd) inWaves(call func(number int)) {
	for first := 0; first < c.size; first += callersOfWave {
		var wave sync.WaitGroup
		for number := first; number < min(first+callersOfWave, c.size); number++ {
			wave.Go(func() { call(number) })
		}
		time.Sleep(c.pause)
		wave.Wait()
	}
}

func (c *leaseCrowd) countEntries(status model.EntryStatus) (count int) {
	for range state.Where(c.View().Entries(), func(entry *model.Entry) bool { return entry.Status == status }) {
		count++
	}
	return count
}

func (c *leaseCrowd) listGroups() {
	page, count := model.PageInput{First: new(callersOfWave)}, 0
	for hasMore := true; hasMore; {
		found, err := c.Insight.UncountedServiceGroups(fixture.Ctx, nil, page)
		fixture.NoError(c.t, err)
		count += len(found.Edges)
		page.After, hasMore = found.PageInfo.EndCursor, found.PageInfo.HasNextPage
	}
	if !c.hasOneName && count != c.size {
		c.t.Errorf("%d groups are listed, want %d", count, c.size)
	}
}

// leaseStep is one step in the life of a crowd.
type leaseStep struct {
	name    string
	act     func(*leaseCrowd)
	entries model.EntryStatus // of all services afterwards; empty: they have none
}

func leaseSteps() []leaseStep {
	renewAll := func(c *leaseCrowd) { c.inWaves(c.renew) }
	awaitExpiry := func(c *leaseCrowd) { time.Sleep(leaseTTL) }
	return []leaseStep{
		{"register", func(c *leaseCrowd) { c.inWaves(c.register) }, ""},
		{"first-report", renewAll, model.EntryRegistered},
		{"list-groups", (*leaseCrowd).listGroups, model.EntryRegistered},
		{"renew", renewAll, model.EntryRegistered},
		{"expire", awaitExpiry, model.EntryStale},
		{"return", renewAll, model.EntryRegistered},
	}
}

// play takes a step, and returns by how much a meter has advanced until the background work has ended too.
func (c *leaseCrowd) play(step leaseStep, meter func() int64) int64 {
	before := meter()
	step.act(c)
	time.Sleep(2 * time.Second)
	used := meter() - before
	if count := c.countEntries(step.entries); step.entries != "" && count != c.size {
		c.t.Errorf("after %s, %d of %d entries are %s", step.name, count, c.size, step.entries)
	}
	return used
}

func TestGrowth_TheWorkForEachLeaseStaysTheSame(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	const small, large = 240, 720 // fewer leases change between two surveys, which makes them look cheaper
	rowsOfEach := func(t *testing.T, size int, hasOneName bool) (rows []int64) {
		synctest.Test(t, func(t *testing.T) {
			crowd := openLeaseCrowd(t, size, hasOneName)
			defer crowd.Stop()
			// Some passes run by the clock, and read all leases. Both crowds take equally long, to meet equally many.
			crowd.pause = waveEvery * large / time.Duration(size)
			for _, step := range leaseSteps() {
				rows = append(rows, crowd.play(step, crowd.rows.Load)/int64(size))
			}
		})
		return rows
	}
	for name, hasOneName := range map[string]bool{"one name": true, "separate names": false} {
		t.Run(name, func(t *testing.T) {
			few, many := rowsOfEach(t, small, hasOneName), rowsOfEach(t, large, hasOneName)
			for k, step := range leaseSteps() {
				t.Logf("%s: %d rows for each of %d leases, %d for each of %d", step.name, few[k], small, many[k], large)
				if many[k]*2 > few[k]*3 {
					t.Errorf("the rows for each lease in %s have grown by more than 1.5 times", step.name)
				}
			}
		})
	}
}

func TestGrowth_LeasesThatHaveReturnedCostNothingAtRest(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		crowd := openLeaseCrowd(t, 200, false)
		defer crowd.Stop()
		crowd.inWaves(crowd.register)
		for _, status := range []model.CheckStatus{model.CheckOK, model.CheckCritical, model.CheckOK} {
			crowd.inWaves(func(number int) { crowd.report(number, status) })
			time.Sleep(5 * time.Second)
		}
		rest := leaseStep{"a rest", func(*leaseCrowd) { time.Sleep(10 * time.Second) }, model.EntryRegistered}
		if rows := crowd.play(rest, crowd.rows.Load); rows >= int64(crowd.size) {
			t.Errorf("the server has read %d rows at rest, want fewer than one for each of %d leases", rows, crowd.size)
		}
	})
}

func TestReportCheck_AFirstReportWaitsForNoPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		crowd := openLeaseCrowd(t, 3, false)
		defer crowd.Stop()
		began := time.Now()
		for number := range crowd.size {
			crowd.register(number)
			crowd.renew(number)
			fixture.Equal(t, "the entries", number+1, crowd.countEntries(model.EntryRegistered))
		}
		fixture.Equal(t, "the time", 0, time.Since(began))
	})
}

func TestGrowth_FirstReportsShareCommits(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		crowd := openLeaseCrowd(t, 100, false)
		defer crowd.Stop()
		crowd.inWaves(crowd.register)
		before := crowd.Stats().Commits
		var callers sync.WaitGroup
		for number := range crowd.size {
			callers.Go(func() { crowd.renew(number) })
		}
		callers.Wait()
		fixture.Equal(t, "the entries", crowd.size, crowd.countEntries(model.EntryRegistered))
		if commits := crowd.Stats().Commits - before; commits > 50 {
			t.Errorf("100 first reports took %d commits, want at most 50; one by one, they take 100", commits)
		}
	})
}

func TestScale_AllNamesStayDownAfterTheirLeasesAreRemoved(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		crowd := openLeaseCrowd(t, load.Size(2010, model.MaxExternalServices), false)
		defer crowd.Stop()
		crowd.inWaves(crowd.register)
		if crowd.size == model.MaxExternalServices {
			oneMore := model.RegisterServiceInput{Name: "more", Address: "192.0.2.1"}
			fixture.WantCode(t, fixture.ErrOf3(crowd.RegisterService(fixture.Ctx, oneMore)), model.Limit)
		}
		crowd.inWaves(crowd.renew)
		time.Sleep(2*leaseTTL + 15*time.Second)
		for service := range state.ExternalServices(crowd.View()) {
			t.Fatalf("%s is still registered", service.Name)
		}
		groups, err := crowd.Insight.ServiceGroups(fixture.Ctx, nil, model.PageInput{}, false)
		fixture.NoError(t, err)
		fixture.Equal(t, "the groups", model.SeverityCounts{Critical: crowd.size}, groups.Counts)
	})
}

func cpuMicroseconds() int64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // its arguments are valid
	return (usage.Utime.Nano() + usage.Stime.Nano()) / 1000
}

// BenchmarkLeases measures the CPU time for each lease in each step, with the background work. Each case runs once and
// takes a minute or more.
func BenchmarkLeases(b *testing.B) {
	for _, hasOneName := range []bool{false, true} {
		for _, size := range []int{200, 2000} {
			b.Run(fmt.Sprintf("shared=%t/%d", hasOneName, size), func(b *testing.B) {
				crowd := openLeaseCrowd(b, size, hasOneName)
				defer crowd.Stop()
				for _, step := range leaseSteps() {
					b.ReportMetric(float64(crowd.play(step, cpuMicroseconds))/float64(size), "CPU-µs/"+step.name)
				}
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

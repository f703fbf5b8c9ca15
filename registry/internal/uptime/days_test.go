package uptime_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// diary is a test's own record of a group, with one letter for each second: up, down, idle, removed, or ? for a second
// without a server.
type diary struct {
	start   time.Time
	seconds []byte
	state   byte
	outages []model.Outage
}

// nextPass returns when the server sees what the test has just done.
func nextPass() time.Time { return time.Now().UTC().Truncate(time.Second).Add(time.Second) }

// skipImminentPass keeps a pass from falling into the next mutations, each of which waits a moment for the feed.
func skipImminentPass() {
	const margin = 300 * time.Millisecond
	if time.Until(nextPass()) < margin {
		time.Sleep(2 * margin)
	}
}

func (d *diary) fill(until time.Time, state byte) {
	for end := int(until.Sub(d.start) / time.Second); len(d.seconds) < end; {
		d.seconds = append(d.seconds, state)
	}
}

func (d *diary) set(state byte) {
	d.fill(nextPass(), d.state)
	switch {
	case state == d.state:
	case state == 'd':
		d.outages = append(d.outages, model.Outage{BeganAt: nextPass()})
	case d.state == 'd':
		d.outages[len(d.outages)-1].EndedAt = new(nextPass())
	}
	d.state = state
}

func (d *diary) totals(from, to time.Time) model.UptimeTotals {
	part := d.seconds[from.Sub(d.start)/time.Second : min(int(to.Sub(d.start)/time.Second), len(d.seconds))]
	count := func(state string) time.Duration { return time.Duration(bytes.Count(part, []byte(state))) * time.Second }
	sum := model.UptimeTotals{Up: count("u"), Down: count("d"), Idle: count("i"), Unobserved: count("?"), Unregistered: count("r")}
	for _, outage := range d.outages {
		if outage.BeganAt.Before(to) && outage.EndedAt.After(from) {
			sum.OutageCount++
		}
	}
	return sum
}

func (d *diary) compare(t *testing.T, name string, got *model.Uptime) {
	now := nextPass().Add(-time.Second)
	d.fill(now, d.state)
	since := now.Truncate(healthtest.OneDay).Add(-89 * healthtest.OneDay)
	fixture.Equal(t, name+": since", since, got.Since)
	fixture.Equal(t, name+": the totals", d.totals(since, now), got.UptimeTotals)
	for k, day := range got.Days {
		start := since.Add(time.Duration(k) * healthtest.OneDay)
		fixture.Equal(t, name+": a day", model.UptimeDay{UptimeTotals: d.totals(start, start.Add(healthtest.OneDay)), Start: start}, day)
	}
	listed := map[time.Time]model.Outage{}
	for _, outage := range got.Outages {
		listed[outage.BeganAt] = outage
	}
	for _, want := range d.outages {
		want.Duration = d.totals(want.BeganAt, *want.EndedAt).Down
		outage, isListed := listed[want.BeganAt]
		delete(listed, want.BeganAt)
		if isListed || want.Duration > time.Second && want.EndedAt.After(since) {
			want.Reason = cmp.Or(outage.Reason, "a reason")
			fixture.Equal(t, name+": an outage", want, outage)
		}
	}
	if len(listed) > 0 || len(got.Outages) > 200 || got.Down == 0 || got.Unobserved == 0 {
		t.Errorf("%s has %+v and lists %d outages, of which %d did not happen", name, got.UptimeTotals, len(got.Outages), len(listed))
	}
}

func TestUptime_AHundredDays(t *testing.T) {
	healthtest.WithUptime(t, func(s *healthtest.UptimeSite) {
		s.Runs(fixture.WebApp(1))
		s.AddDatabase(1)
		db, web := &diary{start: nextPass(), state: 'u'}, &diary{start: nextPass(), state: 'u'}
		random := rand.New(rand.NewPCG(1, 2))
		// wait lets up to a day and a half pass, every third time without a server.
		wait := func() {
			skipImminentPass()
			s.Advance(3 * time.Second)
			length := time.Duration(1+random.IntN(36*3600)) * time.Second
			if random.IntN(3) > 0 {
				s.PassAsFollower(length)
				s.Advance(3 * time.Second)
				return
			}
			for _, d := range []*diary{db, web} {
				d.fill(nextPass().Add(-time.Second), d.state)
				if d.state != 'r' {
					d.fill(nextPass().Add(length), '?')
				}
			}
			s.RestartAfter(length)
			s.Advance(3 * time.Second)
		}
		fail := func(meanwhile func()) {
			skipImminentPass()
			s.ReportDatabase(1, model.CheckCritical)
			db.set('d')
			meanwhile()
			s.ReportDatabase(1, model.CheckOK)
			db.set('u')
		}
		events := []func(){
			func() { fail(wait) },
			func() { // flapping, after a longer outage
				fail(func() { s.Advance(5 * time.Second) })
				for range 30 {
					s.Advance(time.Second)
					fail(func() { s.Advance(time.Second) })
				}
			},
			func() { // maintenance ends an outage
				fail(func() {
					s.Advance(4 * time.Second)
					healthtest.Maintain(s.T, s.Server, model.SetMaintenanceInput{ServiceID: "db"})
					db.set('i')
					wait()
					healthtest.Maintain(s.T, s.Server, model.SetMaintenanceInput{ServiceID: "db", End: true})
				})
			},
			func() { // one of two fails
				s.AddDatabase(2)
				s.ReportDatabase(2, model.CheckCritical)
				s.Advance(5 * time.Second)
				fixture.NoError(s.T, fixture.ErrOf3(s.RemoveService(fixture.Ctx, model.ServiceID("db@"+healthtest.HostAt(2)))))
			},
			func() {
				fixture.NoError(s.T, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "db")))
				db.set('r')
				wait()
				s.AddDatabase(1)
				db.set('u')
			},
			func() { s.Runs(model.DeployAppInput{Env: model.Map{"A": fmt.Sprint(random.Int())}}) },
			func() {
				s.Alter = func(_ *model.Node, report *model.InstanceReportInput) {
					for k := range report.Services {
						report.Services[k].Health = model.HealthBad
					}
				}
				web.set('d')
				s.Advance(7 * time.Second)
				s.Alter = nil
				web.set('u')
			},
		}
		for k := 0; time.Since(db.start) < 100*healthtest.OneDay; k++ {
			wait()
			events[k%len(events)]()
		}
		s.Advance(3 * time.Second)
		db.compare(s.T, "db", healthtest.UptimeOf(s.T, s.Server, "db"))
		web.compare(s.T, "web", healthtest.UptimeOf(s.T, s.Server, "web"))
	})
}

package registry_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/store"
	"github.com/muster-cloud/muster/registry/watch"
)

func withTrouble(t *testing.T, test func(*testing.T, *troubled)) {
	withAlerts(t, func(t *testing.T, a *alerted) { test(t, &troubled{alerted: a}) })
}

// The reference has a row for each code, as deptest checks.
func TestProblems_EachCode(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/conditions.md")
	wantCode(t, err, "")
	tables, _, _ := strings.Cut(string(page), "\n## Warnings")
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z_]+)` \\|").FindAllStringSubmatch(tables, -1) {
		switch code := row[1]; {
		case code == "STARTUP_GRACE", code == "SERVICE_FAILED": // no problem, and a part of SERVICE_UNHEALTHY
		case code == "READ_ONLY": // cannot outlast a restart: TestProblems_ThatCannotBeStored
		case code == "DRILL": // never ends: TestDrill_LeavesTheFormerNodesAlone
		case plants()[code] == nil:
			t.Errorf("no test plants %s", code)
		default:
			t.Run(code, func(t *testing.T) {
				withTrouble(t, func(_ *testing.T, p *troubled) { p.liveThrough(code, plants()[code]) })
			})
		}
	}
}

func (p *troubled) liveThrough(code string, set plant) {
	t, start := p.t, p.ServerInfo().Cursor
	p.on.Store(true)
	set(p, true)
	first := p.awaitProblems(code, 1)[0]
	p.checkSubject(first)
	p.run(50 * time.Second)
	p.checkReaders(first, true)
	head := p.View().Head()
	if p.run(30 * time.Second); code != "SERVICE_FLAPPING" {
		same(t, "the head of an idle cluster", head, p.View().Head())
	}
	p.reopen(p.setup)
	p.run(100 * time.Second)
	p.checkReaders(first, true)
	p.checkCondition(code, true)
	p.on.Store(false)
	set(p, false)
	p.awaitProblems(code, 0)
	p.run(50 * time.Second)
	p.checkReaders(first, false)
	p.checkCondition(code, false)

	told, _ := ofCode(p.follow(t, ctx, &model.HealthFilter{All: true}, watch.Request{Since: &start})(), code)
	var course []string
	for _, o := range told {
		course = append(course, o.ID+" "+o.Status())
	}
	same(t, "what a watcher gets", []string{first.ID + " " + first.Status(), first.ID + " RESOLVED"}, course)
	told, statuses := ofCode(p.follow(t, ctx, nil, watch.Request{Since: &start})(), code)
	same(t, "the problems of a released subscription", 0, len(told))
	same(t, "its conditions", when(explain.IsCondition(code), []string{"HOLDS", "CLEAR"}), statuses)
}

// Only memory has the flaws of the feed, so a new leader knows of none at first.
func TestProblems_ANewLeaderKeepsAConditionUntilItCanTell(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		const code = "FEED_FLAWED"
		set := plants()[code]
		set(p, true)
		p.awaitProblems(code, 1)
		p.run(10 * time.Second)
		p.reopen(setup{})
		for range 3 {
			p.checkCondition(code, true)
			same(t, "the cluster", model.ClusterDegraded, p.ClusterHealth().Status)
			p.run(20 * time.Second)
		}
		p.awaitProblems(code, 0)
		p.checkCondition(code, false)
	})
}

func (p *troubled) checkCondition(code string, holds bool) {
	p.t.Helper()
	has := slices.ContainsFunc(p.ClusterHealth().Conditions, func(c *model.Condition) bool { return string(c.Name) == code })
	same(p.t, "whether clusterHealth has its condition", holds && explain.IsCondition(code), has)
}

// checkSubject looks for a problem in the answers of why about its project and its volume.
func (p *troubled) checkSubject(o *model.Problem) {
	p.t.Helper()
	switch o.Kind {
	case model.KindVolume:
		p.mentions(p.explain(o.Subject), o.Summary)
		fallthrough
	case model.KindJob, model.KindHost:
		p.mentions(p.explain(o.Project), o.Summary)
	}
}

// checkReaders looks for a problem in all views. why and alerts may have its cause instead. The metric and cluster
// health both read Problems.
func (p *troubled) checkReaders(o *model.Problem, open bool) {
	p.t.Helper()
	listed := p.Problems(ctx, 0)
	at := slices.IndexFunc(listed, func(other *model.Problem) bool { return other.ID == o.ID })
	same(p.t, "whether it is listed", open, at >= 0)
	code := o.Code
	for _, other := range listed {
		if at >= 0 && listed[at].CauseID != nil && *listed[at].CauseID == other.ID {
			code = other.Code
		}
	}
	for name, why := range map[string]*model.Why{"why": p.WhyCluster(ctx), "the console": p.consoleWhy()} {
		list := slices.Concat(when(o.Notice, why.Notices), when(!o.Notice, why.Problems))
		same(p.t, "whether "+name+" has it", open, slices.ContainsFunc(list, func(w *model.Why) bool { return w.Code == code }))
	}
	alerts := map[string]bool{}
	for _, m := range p.decode(p.hook.Accepted()) {
		if delete(alerts, m.Alert); m.Code == code && m.Type == notify.Problem {
			alerts[m.Alert] = true
		}
	}
	same(p.t, "the open alerts", when(open && !o.Notice, 1), len(alerts))
}

// unloadable is a store that loses a commit's outcome, and cannot be read, while broken is set.
type unloadable struct {
	registry.Store
	broken *atomic.Bool
}

func (s unloadable) Commit(ctx context.Context, b *model.Batch) error {
	if s.broken.Load() {
		return model.ErrOutcomeUnknown
	}
	return s.Store.Commit(ctx, b)
}

func (s unloadable) Load(ctx context.Context) (*model.State, error) {
	if s.broken.Load() {
		return nil, io.ErrUnexpectedEOF
	}
	return s.Store.Load(ctx)
}

func TestProblems_ThatCannotBeStored(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"DISK_FAILED", "READ_ONLY"} {
		withTrouble(t, func(t *testing.T, p *troubled) {
			for _, n := range p.nodes { // whose reports would be refused
				p.must(p.RemoveNode(ctx, string(n.ID)))
			}
			p.setup.wrap = func(s registry.Store) registry.Store { return unloadable{s, &p.on} }
			if code == "DISK_FAILED" {
				p.setup.wrap = func(s registry.Store) registry.Store { return fullDisk{s, &p.on} }
				p.setup.fault = func(at store.Point) error {
					return when[error](at == store.BeforeWrite && p.on.Load(), sqlite3.Error{Code: sqlite3.ErrFull})
				}
			}
			p.reopen(p.setup)
			all, start := &model.HealthFilter{All: true}, p.ServerInfo().Cursor
			connected := p.follow(t, ctx, all, watch.Request{})
			wants := func(events []*model.Event, want ...string) {
				t.Helper()
				problems, got := ofCode(events, code)
				for _, o := range problems {
					got = append(got, o.Status())
				}
				same(t, code, want, got)
			}
			p.on.Store(true)
			_, _ = p.DeployApp(ctx, webApp(0))
			p.gets(time.Minute, "problem cluster/"+code)
			wants(connected(), "HOLDS", "CRITICAL")
			wants(p.follow(t, ctx, nil, watch.Request{Initial: true})(), "HOLDS")
			p.on.Store(false)
			p.gets(time.Minute, "resolved cluster/"+code)
			wants(connected(), "CLEAR", "RESOLVED")
			wants(p.follow(t, ctx, all, watch.Request{Since: &start})(), "HOLDS", "CLEAR", "CRITICAL", "RESOLVED")
		})
	}
}

func TestProblems_TwoVolumesAreTwoAlertsAndOneCondition(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		const code = "VOLUME_BACKUP_UNVERIFIED"
		p.runWithVolumes("orders", "thumbs")
		released := p.follow(t, ctx, nil, watch.Request{})
		for _, kind := range []string{"problem", "resolved"} {
			for _, name := range []string{"thumbs", "orders"} {
				p.failVerification(name, kind == "problem")
				p.mentions(p.gets(time.Minute, kind+" cluster/"+code)[0].Summary, name)
			}
		}
		_, statuses := ofCode(released(), code)
		same(t, "the condition", []string{"HOLDS", "CLEAR"}, statuses)
	})
}

func TestProblems_FiltersAndScopes(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		start := p.ServerInfo().Cursor
		for _, code := range []string{"SERVICE_UNHEALTHY", "JOB_FAILING", "APP_UNHEALTHY", "VOLUME_BACKUP_SLOW"} {
			plants()[code](p, true)
		}
		p.run(time.Minute)
		onNode := func(name string) context.Context {
			return model.WithPrincipal(ctx, model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{name}}})
		}
		for _, c := range []struct {
			as     context.Context
			filter model.HealthFilter
			want   []string
		}{
			{ctx, model.HealthFilter{Kinds: []model.ChangeKind{model.KindJob}}, []string{"JOB job:shop/tidy"}},
			{ctx, model.HealthFilter{Project: new("Shop")}, []string{"JOB job:shop/tidy"}},
			{ctx, model.HealthFilter{Kinds: []model.ChangeKind{model.KindApp}}, nil},
			{ctx, model.HealthFilter{Kinds: []model.ChangeKind{model.KindApp}, All: true}, []string{"APP app-2"}},
			{ctx, model.HealthFilter{InstanceID: new(model.InstanceID("i-1")), All: true}, []string{"SERVICE svc-1"}},
			{onNode("n1"), model.HealthFilter{All: true}, []string{"SERVICE svc-1"}},
			{onNode("n2"), model.HealthFilter{All: true}, nil},
		} {
			for _, q := range []watch.Request{{Initial: true}, {Since: &start}} {
				var got []string
				for _, e := range p.follow(t, c.as, &c.filter, q)() {
					if e.Problem() != nil || e.Condition != nil {
						got = append(got, fmt.Sprint(e.Kind, " ", e.ObjectID))
					}
				}
				same(t, fmt.Sprintf("%+v", c.filter), c.want, got)
			}
		}
		same(t, "the list for a key of n1", 1, len(p.Problems(onNode("n1"), 10)))
	})
}

func TestProblems_AreDamped(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		p.startApps(1, nil)
		events := p.follow(t, ctx, &model.HealthFilter{All: true}, watch.Request{})
		for k := range 20 {
			p.acts["a0"] = when(k%2 == 0, "sick")
			p.run(15 * time.Second)
		}
		p.run(time.Minute)
		if told, _ := ofCode(events(), "APP_UNHEALTHY"); len(told) == 0 || len(told) > 4 || told[len(told)-1].EndedAt == nil {
			t.Errorf("ten outages give %d events", len(told))
		}
	})
}

func TestProblems_AnUpdateWithoutAReadyReplica(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		p.runWithVolumes("data")
		p.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			for k, s := range m.Services {
				if p.View().Service(s.ID).Replica.Release == 2 {
					m.Services[k].Health = model.HealthUnknown
				}
			}
		}
		p.deployApp(model.DeployAppInput{Env: model.Map{"A": "it starts slowly"}})
		p.run(15 * time.Second)
		p.hasProblems()
		p.run(15 * time.Second)
		same(t, "the problems after 30 s", 1, len(p.presentProblems("APP_UNHEALTHY")))
	})
}

func TestAlerts_NoneForOneJumpOfTheClock(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(_ *testing.T, p *troubled) {
		p.run(time.Minute)
		for range 6 {
			p.ahead.Add(int64(time.Hour))
			p.awaitProblems("EXPIRY_POSTPONED", 1)
			p.gets(61 * time.Second)
		}
	})
}

func TestAlerts_AnOpenOneHidesNoLaterOne(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		plants()["RELEASE_FAILED"](p, true)
		p.gets(time.Minute, "problem app/web")
		for range 2 {
			p.acts["serve"] = "crash"
			p.gets(time.Minute, "problem app/web")
			p.ahead.Add(int64(24 * time.Hour))
			same(t, "the daily reminder", "APP_UNHEALTHY", p.gets(time.Minute, "problem app/web")[0].Code)
			p.acts["serve"] = ""
			p.gets(12*time.Minute, "resolved app/web")
		}
	})
}

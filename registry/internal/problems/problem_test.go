package problems_test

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
	"github.com/muster-cloud/muster/registry/internal/problemcode"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/store"
	"github.com/muster-cloud/muster/registry/watch"
)

// The reference is generated, so it has a row for each code.
func TestProblems_EachCode(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/codes.md")
	fixture.NoError(t, err)
	tables, _, _ := strings.Cut(string(page), "\n## Warnings")
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z_]+)` \\|").FindAllStringSubmatch(tables, -1) {
		switch code := row[1]; {
		case !problemcode.IsKnown(code):
			t.Errorf("%s has no row in package problemcode", code)
		case code == "STARTUP_GRACE", code == "SERVICE_FAILED": // no problem, and a part of SERVICE_UNHEALTHY
		case code == "READ_ONLY": // cannot outlast a restart: TestProblems_ThatCannotBeStored
		case code == "DRILL": // never ends: TestDrill_LeavesTheFormerNodesAlone
		case plants()[code] == nil:
			t.Errorf("no test plants %s", code)
		default:
			t.Run(code, func(t *testing.T) {
				healthtest.WithFaultyCluster(t, func(_ *testing.T, p *healthtest.FaultyCluster) { liveThrough(p, code, plants()[code]) })
			})
		}
	}
}

func liveThrough(p *healthtest.FaultyCluster, code string, set faultSwitch) {
	t, start := p.T, p.ServerInfo().Cursor
	board := healthtest.NewBoard(t, p.Server, model.HealthFilter{})
	plain := healthtest.NewPlainBoard(t, p.Server)
	p.On.Store(true)
	set(p, true)
	first := awaitProblems(p, code, 1)[0]
	checkSubject(p, first)
	p.RunFor(50 * time.Second)
	checkReaders(p, first, true)
	board.WantAgreement()
	plain.WantAgreement()
	head := p.View().Head()
	if p.RunFor(30 * time.Second); code != "SERVICE_FLAPPING" {
		fixture.Equal(t, "the head of an idle cluster", head, p.View().Head())
	}
	healthtest.Reopen(p.AlertCluster, p.Setup)
	p.RunFor(100 * time.Second)
	board = healthtest.NewBoard(t, p.Server, model.HealthFilter{})
	plain = healthtest.NewPlainBoard(t, p.Server)
	checkReaders(p, first, true)
	checkCondition(p, code, true)
	p.On.Store(false)
	set(p, false)
	awaitProblems(p, code, 0)
	p.RunFor(50 * time.Second)
	checkReaders(p, first, false)
	board.WantAgreement()
	plain.WantAgreement()
	checkCondition(p, code, false)

	told, _ := ofCode(p.Follow(t, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{Since: &start})(), code)
	var course []string
	for _, o := range told {
		course = append(course, o.ID+" "+o.Status())
	}
	fixture.Equal(t, "what a watcher gets", []string{first.ID + " " + first.Status(), first.ID + " RESOLVED"}, course)
	told, statuses := ofCode(p.Follow(t, fixture.Ctx, nil, watch.Request{Since: &start})(), code)
	fixture.Equal(t, "the problems of a released subscription", 0, len(told))
	fixture.Equal(t, "its conditions", fixture.When(explain.IsCondition(code), []string{"HOLDS", "CLEAR"}), statuses)
}

// lateLoss loses its file after some questions.
type lateLoss struct {
	brokenParts
	answers *atomic.Int64
}

func (l lateLoss) Lost() ([]string, time.Time) {
	l.on.Store(l.answers.Add(-1) < 0)
	return l.brokenParts.Lost()
}

func TestProblems_OneThatBeginsDuringAPollIsToldOnce(t *testing.T) {
	t.Parallel()
	for soundAnswers := range int64(4) {
		healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
			start, files := p.ServerInfo().Cursor, lateLoss{brokenParts{on: &p.On}, new(atomic.Int64)}
			files.answers.Store(1 << 30)
			attach(p, func(r *registry.Registry) { r.Files = files })
			plants()["FILES_DAMAGED"](p, true)
			p.RunFor(10 * time.Second)
			files.answers.Store(soundAnswers)
			p.RunFor(time.Minute)
			events := p.Follow(t, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{Since: &start})()
			told, _ := ofCode(events, "FILES_DAMAGED")
			fixture.Equal(t, "the events of problems", 1, len(told))
		})
	}
}

// Only memory has the flaws of the feed, so a new leader knows of none at first.
func TestProblems_ANewLeaderKeepsAConditionUntilItCanTell(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		const code = "FEED_FLAWED"
		set := plants()[code]
		set(p, true)
		awaitProblems(p, code, 1)
		p.RunFor(10 * time.Second)
		healthtest.Reopen(p.AlertCluster, fixture.Setup{})
		for range 3 {
			checkCondition(p, code, true)
			fixture.Equal(t, "the cluster", model.ClusterDegraded, p.ClusterHealth().Status)
			p.RunFor(20 * time.Second)
		}
		awaitProblems(p, code, 0)
		checkCondition(p, code, false)
	})
}

func checkCondition(p *healthtest.FaultyCluster, code string, holds bool) {
	p.T.Helper()
	has := slices.ContainsFunc(p.ClusterHealth().Conditions, func(c *model.Condition) bool { return string(c.Name) == code })
	fixture.Equal(p.T, "whether clusterHealth has its condition", holds && explain.IsCondition(code), has)
}

// checkSubject looks for a problem in the answers of why about its project and its volume.
func checkSubject(p *healthtest.FaultyCluster, o *model.Problem) {
	p.T.Helper()
	switch o.Kind {
	case model.KindVolume:
		healthtest.WantMention(p.AlertCluster, p.Explain(o.Subject), o.Summary)
		fallthrough
	case model.KindJob, model.KindHost:
		healthtest.WantMention(p.AlertCluster, p.Explain(o.Project), o.Summary)
	}
}

// checkReaders looks for a problem in all views. why and alerts may have its cause instead. The metric and cluster
// health both read Problems.
func checkReaders(p *healthtest.FaultyCluster, o *model.Problem, open bool) {
	p.T.Helper()
	listed := p.Problems(fixture.Ctx, 0)
	at := slices.IndexFunc(listed, func(other *model.Problem) bool { return other.ID == o.ID })
	fixture.Equal(p.T, "whether it is listed", open, at >= 0)
	code := o.Code
	for _, other := range listed {
		if at >= 0 && listed[at].CauseID != nil && *listed[at].CauseID == other.ID {
			code = other.Code
		}
	}
	for name, why := range map[string]*model.Why{"why": p.WhyCluster(fixture.Ctx), "the console": consoleWhy(p)} {
		list := slices.Concat(fixture.When(o.Notice, why.Notices), fixture.When(!o.Notice, why.Problems))
		fixture.Equal(p.T, "whether "+name+" has it", open, slices.ContainsFunc(list, func(w *model.Why) bool { return w.Code == code }))
	}
	alerts := map[string]bool{}
	for _, m := range p.Decode(p.Hook.Accepted()) {
		if delete(alerts, m.Alert); m.Code == code && m.Type == notify.Problem {
			alerts[m.Alert] = true
		}
	}
	fixture.Equal(p.T, "the open alerts", fixture.When(open && !o.Notice, 1), len(alerts))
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
		healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
			for _, n := range p.Machines { // whose reports would be refused
				p.Must(p.RemoveNode(fixture.Ctx, string(n.ID)))
			}
			p.Setup.Wrap = func(s registry.Store) registry.Store { return unloadable{s, &p.On} }
			if code == "DISK_FAILED" {
				p.Setup.Wrap = func(s registry.Store) registry.Store { return fullDisk{s, &p.On} }
				p.Setup.Fault = func(at store.Point) error {
					return fixture.When[error](at == store.BeforeWrite && p.On.Load(), sqlite3.Error{Code: sqlite3.ErrFull})
				}
			}
			healthtest.Reopen(p.AlertCluster, p.Setup)
			all, start := &model.HealthFilter{All: true}, p.ServerInfo().Cursor
			connected := p.Follow(t, fixture.Ctx, all, watch.Request{})
			wants := func(events []*model.Event, want ...string) {
				t.Helper()
				problems, got := ofCode(events, code)
				for _, o := range problems {
					got = append(got, o.Status())
				}
				fixture.Equal(t, code, want, got)
			}
			p.On.Store(true)
			_, _ = p.DeployApp(fixture.Ctx, fixture.WebApp(0))
			p.WantAlerts(time.Minute, "problem cluster/"+code)
			wants(connected(), "HOLDS", "CRITICAL")
			wants(p.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})(), "HOLDS")
			p.On.Store(false)
			p.WantAlerts(time.Minute, "resolved cluster/"+code)
			wants(connected(), "CLEAR", "RESOLVED")
			wants(p.Follow(t, fixture.Ctx, all, watch.Request{Since: &start})(), "HOLDS", "CLEAR", "CRITICAL", "RESOLVED")
		})
	}
}

func TestProblems_TwoVolumesAreTwoAlertsAndOneCondition(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		const code = "VOLUME_BACKUP_UNVERIFIED"
		p.RunWithVolumes("orders", "thumbs")
		released := p.Follow(t, fixture.Ctx, nil, watch.Request{})
		for _, kind := range []string{"problem", "resolved"} {
			for _, name := range []string{"thumbs", "orders"} {
				failVerification(p, name, kind == "problem")
				healthtest.WantMention(p.AlertCluster, p.WantAlerts(time.Minute, kind+" cluster/"+code)[0].Summary, name)
			}
		}
		_, statuses := ofCode(released(), code)
		fixture.Equal(t, "the condition", []string{"HOLDS", "CLEAR"}, statuses)
	})
}

func TestProblems_FiltersAndScopes(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		start := p.ServerInfo().Cursor
		for _, code := range []string{"SERVICE_UNHEALTHY", "JOB_FAILING", "APP_UNHEALTHY", "VOLUME_BACKUP_SLOW"} {
			plants()[code](p, true)
		}
		p.RunFor(time.Minute)
		onNode := func(name string) context.Context {
			return model.WithPrincipal(fixture.Ctx, model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{name}}})
		}
		for _, c := range []struct {
			as     context.Context
			filter model.HealthFilter
			want   []string
		}{
			{fixture.Ctx, model.HealthFilter{Kinds: []model.ChangeKind{model.KindJob}}, []string{"JOB job:shop/tidy"}},
			{fixture.Ctx, model.HealthFilter{Project: new("Shop")}, []string{"JOB job:shop/tidy"}},
			{fixture.Ctx, model.HealthFilter{Kinds: []model.ChangeKind{model.KindApp}}, nil},
			{fixture.Ctx, model.HealthFilter{Kinds: []model.ChangeKind{model.KindApp}, All: true}, []string{"APP app-2"}},
			{fixture.Ctx, model.HealthFilter{InstanceID: new(model.InstanceID("i-1")), All: true}, []string{"SERVICE svc-1"}},
			{onNode("n1"), model.HealthFilter{All: true}, []string{"SERVICE svc-1"}},
			{onNode("n2"), model.HealthFilter{All: true}, nil},
		} {
			for _, q := range []watch.Request{{Initial: true}, {Since: &start}} {
				var got []string
				for _, e := range p.Follow(t, c.as, &c.filter, q)() {
					if e.Problem() != nil || e.Condition != nil {
						got = append(got, fmt.Sprint(e.Kind, " ", e.ObjectID))
					}
				}
				fixture.Equal(t, fmt.Sprintf("%+v", c.filter), c.want, got)
			}
		}
		fixture.Equal(t, "the list for a key of n1", 1, len(p.Problems(onNode("n1"), 10)))
	})
}

func TestProblems_AreDamped(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		healthtest.StartApps(p.AlertCluster, 1, nil)
		events := p.Follow(t, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{})
		for k := range 20 {
			p.Acts["a0"] = fixture.When(k%2 == 0, "sick")
			p.RunFor(15 * time.Second)
		}
		p.RunFor(time.Minute)
		if told, _ := ofCode(events(), "APP_UNHEALTHY"); len(told) == 0 || len(told) > 4 || told[len(told)-1].EndedAt == nil {
			t.Errorf("ten outages give %d events", len(told))
		}
	})
}

func TestProblems_AnUpdateWithoutAReadyReplica(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.RunWithVolumes("data")
		p.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
			for k, s := range m.Services {
				if p.View().Service(s.ID).Replica.Release == 2 {
					m.Services[k].Health = model.HealthUnknown
				}
			}
		}
		p.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "it starts slowly"}})
		p.RunFor(15 * time.Second)
		p.HasProblems()
		p.RunFor(15 * time.Second)
		fixture.Equal(t, "the problems after 30 s", 1, len(presentProblems(p, "APP_UNHEALTHY")))
	})
}

func TestAlerts_NoneForOneJumpOfTheClock(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(_ *testing.T, p *healthtest.FaultyCluster) {
		p.RunFor(time.Minute)
		for range 6 {
			p.Ahead.Add(int64(time.Hour))
			awaitProblems(p, "EXPIRY_POSTPONED", 1)
			p.WantAlerts(61 * time.Second)
		}
	})
}

func TestAlerts_AnOpenOneHidesNoLaterOne(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		plants()["RELEASE_FAILED"](p, true)
		p.WantAlerts(time.Minute, "problem app/web")
		for range 2 {
			p.Acts["serve"] = "crash"
			p.WantAlerts(time.Minute, "problem app/web")
			p.Ahead.Add(int64(24 * time.Hour))
			fixture.Equal(t, "the daily reminder", "APP_UNHEALTHY", p.WantAlerts(time.Minute, "problem app/web")[0].Code)
			p.Acts["serve"] = ""
			p.WantAlerts(12*time.Minute, "resolved app/web")
		}
	})
}

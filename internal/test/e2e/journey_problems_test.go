package e2e_test

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// noticedWithin is the time for which visitors may fail without an open problem.
const noticedWithin = 30 * time.Second

// outage is a series of failed requests.
type outage struct{ from, to time.Time }

// noteResult needs v.mu.
func (v *visitors) noteResult(began time.Time, err error) {
	if err != nil && (!v.failing || len(v.outages) == 0) {
		v.outages = append(v.outages, outage{from: began})
	}
	if v.failing = err != nil; v.failing {
		v.outages[len(v.outages)-1].to = began
	}
}

func (v *visitors) takeOutages() []outage {
	v.mu.Lock()
	defer v.mu.Unlock()
	outages := v.outages
	v.outages = nil
	return outages
}

// problemLog is a watcher that reconnects after each step.
type problemLog struct {
	cursor string
	last   map[string]*model.Problem
	toldAt map[string]time.Time
}

func (j *journey) catchUpProblems() {
	l, synced := &j.watched, errors.New("synced")
	if l.last == nil {
		l.last, l.toldAt = map[string]*model.Problem{}, map[string]time.Time{}
	}
	filter := &model.HealthFilter{All: true, Kinds: []model.ChangeKind{model.KindProblem}}
	err := j.api.WatchHealth(j.t.Context(), filter, client.WatchOptions{Since: l.cursor}, func(e client.Event) error {
		l.cursor = e.Cursor
		if e.Type == model.EventSynced {
			return synced
		}
		if p := e.Problem; p != nil {
			j.t.Logf("%s %s %s: %s", e.At.Format(time.TimeOnly), e.Status, p.Code, p.Summary)
			if before := l.last[p.ID]; before != nil && (before.EndedAt != nil || before.Status() == p.Status()) {
				j.t.Errorf("%s is told again", p.ID)
			}
			l.last[p.ID], l.toldAt[p.ID] = p, cmp.Or(l.toldAt[p.ID], e.At)
		}
		return nil
	})
	if !errors.Is(err, synced) {
		j.t.Fatal(err)
	}
}

// checkProblems compares what the visitors got in a step with what a watcher was told.
func (j *journey) checkProblems() {
	j.catchUpProblems()
	server, err := j.api.ServerInfo(j.t.Context())
	check(j.t, err)
	for _, p := range j.projects() {
		for _, o := range p.visitors.takeOutages() {
			due := slices.MaxFunc([]time.Time{o.from, server.StartedAt}, time.Time.Compare).Add(noticedWithin)
			if o.to.After(due) && !j.watched.hadProblem(p.name, due, o.to) {
				j.t.Errorf("the visitors of %s have failed from %s to %s without a problem", p.name, o.from, o.to)
			}
		}
		until(j.t, p.name+", which serves, has no critical problem", func() bool {
			h, err := j.api.ClusterHealth(j.t.Context())
			return err == nil && !slices.ContainsFunc(h.Problems, func(o model.Problem) bool {
				return o.Project == p.name && o.Severity == model.SeverityCritical
			})
		})
	}
}

func (l *problemLog) hadProblem(project string, from, to time.Time) bool {
	for id, p := range l.last {
		concerns := p.Severity == model.SeverityCritical && p.Project == "" ||
			p.Project == project && (p.Code == "APP_UNHEALTHY" || p.Kind == model.KindHost)
		if concerns && l.toldAt[id].Before(to) && (p.EndedAt == nil || p.EndedAt.After(from.Add(-noticedWithin))) {
			return true
		}
	}
	return false
}

// awaitNoProblem gives the lost machine up, which is the last thing that needs an operator.
func (j *journey) awaitNoProblem() {
	_, _ = j.try("node", "remove", "--force", j.second.name)
	_, _ = j.try("node", "forget", j.second.name)
	until(j.t, "the watcher has no open problem", func() bool {
		j.catchUpProblems()
		isOpen := func(p *model.Problem) bool { return p.EndedAt == nil && !p.Notice }
		return !slices.ContainsFunc(slices.Collect(maps.Values(j.watched.last)), isOpen)
	})
	if out := j.muster("why"); !strings.HasPrefix(out, "nothing is wrong") {
		j.t.Error(out)
	}
}

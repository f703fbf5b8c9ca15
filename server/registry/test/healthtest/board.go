package healthtest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Board keeps the last event of each object from a watcher of all health.
type Board struct {
	t      *testing.T
	server *fixture.Server
	Events func() []*model.Event
	Lines  map[string]*model.Event
}

func NewBoard(t *testing.T, server *fixture.Server, filter model.HealthFilter) *Board {
	filter.All = true
	events := server.Follow(t, fixture.Ctx, &filter, watch.Request{Initial: true})
	return &Board{t, server, events, map[string]*model.Event{}}
}

// Read applies the new events to Lines.
func (b *Board) Read() {
	for _, e := range b.Events() {
		switch {
		case e.Problem() != nil, e.Kind == model.KindCluster:
		case e.Left:
			delete(b.Lines, e.ObjectID)
		default:
			b.Lines[e.ObjectID] = e
		}
	}
}

func (b *Board) WantLines(want ...string) {
	b.t.Helper()
	b.Read()
	var got []string
	for id, e := range b.Lines {
		if e.Node != nil {
			id = string(e.Node.ID)
		}
		got = append(got, fmt.Sprint(id, " ", *b.server.Insight.EventSeverity(fixture.Ctx, e)))
	}
	slices.Sort(got)
	fixture.Equal(b.t, "the board", want, got)
}

// WantAgreement compares each line with a new watcher, a query and why. It returns the number of lines.
func (b *Board) WantAgreement() int {
	b.t.Helper()
	fresh := NewBoard(b.t, b.server, model.HealthFilter{})
	b.Read()
	fresh.Read()
	for id, present := range fresh.Lines {
		if b.Lines[id] == nil {
			b.t.Errorf("the watcher lacks %s", id)
			continue
		}
		queried, name := b.query(present)
		explained := queried
		if name != "" {
			why, err := b.server.Insight.Why(fixture.Ctx, name, false)
			fixture.NoError(b.t, err)
			explained = why.Severity
		}
		watched, first := *b.server.Insight.EventSeverity(fixture.Ctx, b.Lines[id]), *b.server.Insight.EventSeverity(fixture.Ctx, present)
		if watched != queried || first != queried || explained != queried {
			b.t.Errorf("%s (%s) is %s: query %s, watcher %s, new watcher %s, why %s",
				id, *present.SubjectName(), present.Status, queried, watched, first, explained)
		}
	}
	return len(fresh.Lines)
}

// query returns the severity of an object, and its name for why, which does not take domains.
func (b *Board) query(e *model.Event) (model.Severity, string) {
	switch e.Kind {
	case model.KindNode:
		return state.NodeVerdict(e.Node).Severity, string(e.Node.ID)
	case model.KindInstance:
		return b.server.Insight.InstanceVerdict(fixture.Ctx, e.Instance).Severity, e.ObjectID
	case model.KindService:
		return b.server.Insight.ServiceVerdict(fixture.Ctx, e.Service).Severity, e.ObjectID
	case model.KindApp:
		return b.server.Insight.AppVerdict(fixture.Ctx, e.App).Severity, e.ObjectID
	case model.KindProject:
		verdict, _ := b.server.Insight.ProjectVerdict(fixture.Ctx, state.Projects.Changed(e.Change))
		return verdict.Severity, *e.SubjectName()
	}
	return b.server.Seen(fixture.Ctx).Host(e.ObjectID).Severity, ""
}

package healthtest

import (
	"io"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// PlainBoard keeps the last event of each object from a subscription to health without arguments.
type PlainBoard struct{ board *Board }

// NewPlainBoard subscribes.
func NewPlainBoard(t *testing.T, server *fixture.Server) PlainBoard {
	events := server.Follow(t, fixture.Ctx, nil, watch.Request{Initial: true})
	return PlainBoard{&Board{t, server, events, map[string]*model.Event{}}}
}

// Read receives the new events.
func (p PlainBoard) Read() { p.board.Read() }

// WantAgreement requires that this subscription, a new one, the console's overview and the queries give each node,
// instance and service the same severity. All but this subscription must also have the same reason for a problem,
// because a new reason alone causes no event.
func (p PlainBoard) WantAgreement() {
	t, server := p.board.t, p.board.server
	t.Helper()
	fresh := NewPlainBoard(t, server).board
	p.board.Read()
	fresh.Read()
	rows := overviewRows(server)
	for id, present := range fresh.Lines {
		severity, name := p.board.query(present)
		reason := queryReason(server, present)
		if severity.IsProblem() && reason == "" {
			t.Errorf("%s is %s without a reason", name, severity)
		}
		if row := rows[name]; row != nil && (row.Severity != severity || severity.IsProblem() && row.Reason != reason) {
			t.Errorf("%s is %s (%s), but the console says %s (%s)", name, severity, reason, row.Severity, row.Reason)
		}
		followsFromService := severity == model.SeverityBusy || strings.HasPrefix(reason, "its service")
		if present.Kind == model.KindInstance && followsFromService {
			continue // plain events of an instance leave out its services
		}
		if p.board.Lines[id] == nil {
			t.Errorf("the plain subscription lacks %s", name)
			continue
		}
		watched, first := *server.Insight.EventSeverity(fixture.Ctx, p.board.Lines[id]), *server.Insight.EventSeverity(fixture.Ctx, present)
		if watched != severity || first != severity || severity.IsProblem() && present.Reason != reason {
			t.Errorf("%s is %s (%s), but the plain subscription says %s, and a new one %s (%s)",
				name, severity, reason, watched, first, present.Reason)
		}
	}
}

func queryReason(server *fixture.Server, event *model.Event) string {
	switch event.Kind {
	case model.KindNode:
		return explain.NodeReason(event.Node)
	case model.KindInstance:
		return server.Insight.InstanceReason(fixture.Ctx, event.Instance)
	}
	return server.Insight.ServiceReason(fixture.Ctx, event.Service)
}

// overviewRows returns the rows with which the console begins, by id.
func overviewRows(server *fixture.Server) map[string]*model.Summary {
	rows := map[string]*model.Summary{}
	_ = server.Insight.Overview(fixture.Ctx, nil, func(overview *model.Overview) error {
		for _, row := range overview.Updated {
			rows[row.ID] = row
		}
		return io.EOF
	})
	return rows
}

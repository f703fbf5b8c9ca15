package healthtest

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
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
// instance and service the same severity and the same reason.
func (p PlainBoard) WantAgreement() {
	t, server := p.board.t, p.board.server
	t.Helper()
	fresh := NewPlainBoard(t, server).board
	p.board.Read()
	fresh.Read()
	rows := OverviewRatings(fixture.Ctx, server.Insight, nil)
	for id, present := range fresh.Lines {
		queried := QueryRating(fixture.Ctx, server.Insight, present.Change)
		if queried.Reason == "" {
			t.Errorf("%s is %s without a reason", id, queried.Severity)
		}
		if row, isListed := rows[OverviewID(present.Change)]; isListed && row != queried {
			t.Errorf("%s is %v, but the console says %v", id, queried, row)
		}
		if p.board.Lines[id] == nil {
			t.Errorf("the plain subscription lacks %s", id)
			continue
		}
		watched := EventRating(fixture.Ctx, server.Insight, p.board.Lines[id])
		if first := EventRating(fixture.Ctx, server.Insight, present); watched != queried || first != queried {
			t.Errorf("%s is %v, but the plain subscription says %v, and a new one %v", id, queried, watched, first)
		}
	}
}

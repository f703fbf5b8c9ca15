package healthtest

import (
	"context"
	"testing"

	"github.com/muster-cloud/muster/model"
	corefixture "github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/insight"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// This file passes on helpers from the fixture of the core, which documents them, so that a test needs one import.

type (
	Board      = corefixture.Board
	FeedHosts  = corefixture.FeedHosts
	PlainBoard = corefixture.PlainBoard
	Setup      = corefixture.Setup
)

var (
	Database      = corefixture.Database
	Fresh         = corefixture.Fresh
	HostAt        = corefixture.HostAt
	InCluster     = corefixture.InCluster
	Lease         = corefixture.Lease
	OnlyDB        = corefixture.OnlyDB
	OverviewID    = corefixture.OverviewID
	SendingSecret = corefixture.SendingSecret
	Stale         = corefixture.Stale
)

func EventRating(ctx context.Context, area *insight.Area, event *model.Event) explain.Rating {
	return corefixture.EventRating(ctx, area.Area, event)
}

func GroupsOf(t testing.TB, caller context.Context, server *fixture.Server, filter model.ServiceGroupFilter) []*model.ServiceGroup {
	t.Helper()
	return corefixture.GroupsOf(t, caller, server.Server, filter)
}

func Maintain(t *testing.T, server *fixture.Server, in model.SetMaintenanceInput) *model.SetMaintenancePayload {
	t.Helper()
	return corefixture.Maintain(t, server.Server, in)
}

func NewPlainBoard(t *testing.T, server *fixture.Server) PlainBoard {
	t.Helper()
	return corefixture.NewPlainBoard(t, server.Server)
}

func OverviewRatings(ctx context.Context, area *insight.Area, selector model.Map) map[string]explain.Rating {
	return corefixture.OverviewRatings(ctx, area.Area, selector)
}

func QueryRating(ctx context.Context, area *insight.Area, object *model.Change) explain.Rating {
	return corefixture.QueryRating(ctx, area.Area, object)
}

func ReportRun(t *testing.T, h *fixture.Host, s *model.Service, run model.CheckResult, seconds int) {
	t.Helper()
	h.OnCore(func(h *corefixture.Host) { corefixture.ReportRun(t, h, s, run, seconds) })
}

func UptimeOf(t testing.TB, server *fixture.Server, name string) *model.Uptime {
	t.Helper()
	return corefixture.UptimeOf(t, server.Server, name)
}

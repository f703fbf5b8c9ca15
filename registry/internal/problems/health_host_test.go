package problems_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestHealth_AHostLeavesOneProjectForAnother(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		start := s.ServerInfo().Cursor
		s.Must(s.RemoveApp(fixture.Ctx, "shop/web"))
		in := fixture.ShopFile("web")
		in.Name, in.Source = "blog", "/src/blog"
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(80)}}
		s.Must(s.Versions().Apply(fixture.Ctx, in))
		for project, left := range map[string]bool{"shop": true, "blog": false} {
			filter := &model.HealthFilter{Project: &project, Kinds: []model.ChangeKind{model.KindHost}}
			var got []bool
			for _, e := range s.Follow(t, fixture.Ctx, filter, watch.Request{Since: &start})() {
				if e.Type == model.EventChange {
					got = append(got, e.Left)
				}
			}
			fixture.Equal(t, "left, in the events of "+project, []bool{left}, got)
		}
	})
}

func TestHealth_AnAppFollowsTheOutageOfItsDomain(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		filter := &model.HealthFilter{All: true, Kinds: []model.ChangeKind{model.KindApp}}
		events := s.Follow(t, fixture.Ctx, filter, watch.Request{Since: new(s.ServerInfo().Cursor)})
		lastSeverity := func() (last model.Severity) {
			for _, e := range events() {
				if e.Type == model.EventChange && e.Problem() == nil {
					last = *s.EventSeverity(fixture.Ctx, e)
				}
			}
			return last
		}
		s.FailRequests("errors", false)
		fixture.Equal(t, "during the outage", model.SeverityCritical, lastSeverity())
		s.IngressReport.Outages = nil
		s.RunFor(time.Minute)
		fixture.Equal(t, "afterwards", model.SeverityOK, lastSeverity())
	})
}

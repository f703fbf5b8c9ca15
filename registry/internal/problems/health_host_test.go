package problems_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestHealth_AHostLeavesOneProjectForAnother(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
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

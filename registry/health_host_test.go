package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestHealth_AHostLeavesOneProjectForAnother(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		start := s.ServerInfo().Cursor
		s.must(s.RemoveApp(ctx, "shop/web"))
		in := shopFile("web")
		in.Name, in.Source = "blog", "/src/blog"
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(80)}}
		s.must(s.Versions().Apply(ctx, in))
		for project, left := range map[string]bool{"shop": true, "blog": false} {
			filter := &model.HealthFilter{Project: &project, Kinds: []model.ChangeKind{model.KindHost}}
			var got []bool
			for _, e := range s.follow(t, ctx, filter, watch.Request{Since: &start})() {
				if e.Type == model.EventChange {
					got = append(got, e.Left)
				}
			}
			same(t, "left, in the events of "+project, []bool{left}, got)
		}
	})
}

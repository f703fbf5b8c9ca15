package registry_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

func TestCopy_InheritsNothingWithItsName(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		blog := shopFile("page")
		blog.Name = "blog"
		s.apply(blog)
		s.orderTry(model.CopyProjectInput{})
		s.awaitTry("RUNNING")
		s.put(t, "try.web", digest("1"))
		built := copiedFile("try", "web2")
		built.Apps[0].App.Image = new("try.web")
		s.apply(built)
		s.pass(10 * time.Second)
		then := model.Moment{Time: new(time.Now())}
		s.pass(time.Second)
		s.removeTry()
		s.awaitTry("gone")
		same(t, "its image stays", false, s.View().Image("try.web") != nil)
		s.pass(time.Second)

		key := s.systemKeyOf("blog")
		s.must(s.Versions().Copy(key, model.CopyProjectInput{Name: "blog", As: "try"}))
		s.awaitTry("RUNNING")
		changes, err := s.Changes(key, nil, nil, new(model.MaxPage))
		wantCode(t, err, "")
		var logged, instances []string
		for _, e := range changes.Edges {
			logged = append(logged, e.Node.ObjectID, e.Node.Object)
		}
		s.has(logged, "try/page", "!try/web", "!try/token", "!try.web", "!try.data")
		v := s.View()
		v.Scope = state.ScopeOf(key)
		for i := range v.Instances() {
			instances = append(instances, i.AppPath)
		}
		same(t, "the instances", []string{"blog/page", "try/page"}, instances)
		past, err := s.StateAt(key, then)
		wantCode(t, err, "")
		same(t, "the past has the former copy", true, past.Projects().Get(ctx, "try") != nil)
		same(t, "the key sees it", false, past.Projects().Get(key, "try") != nil)
		differences, err := s.Difference(key, then, nil, model.PageInput{})
		wantCode(t, err, "")
		for _, e := range differences.Edges {
			if c := e.Node.Before; c != nil {
				s.has(c.ObjectID+c.Object, `!"try`, "!:try")
			}
		}

		s.put(t, "old.web", digest("2"))
		for name, want := range map[string]string{"old": "in use by images", "shop-rehearsal1": "a rehearsal may need"} {
			_, err = s.Versions().PlanCopy(key, model.CopyProjectInput{Name: "blog", As: name})
			s.has(err, want)
		}
		_, _, _, err = s.CreateAccessKey(ctx,
			model.CreateAccessKeyInput{Name: "new", Role: model.Deployer, Scope: &model.KeyScope{Project: "try"}})
		s.has(err, "no keys of its own")
	})
}

func TestCopy_AvoidsOlderAgents(t *testing.T) {
	t.Parallel()
	inShop(t, []int{8192}, func(t *testing.T, s *shop) {
		s.up(shopFile("web"))
		s.orderTry(model.CopyProjectInput{})
		s.awaitTry("RUNNING")
		in := nodeInput("n1", 4, 8192)
		in.UID, in.Incarnation = &s.nodes[0].UID, s.nodes[0].Incarnation+1
		in.Features = slices.DeleteFunc(model.Features(), func(f string) bool { return f == model.FeatureIsolation })
		_, err := s.RegisterNode(ctx, in)
		wantCode(t, err, "")
		wanted, err := s.Assignments(ctx, *in.UID, in.Incarnation)
		wantCode(t, err, "")
		var orders []string
		for _, a := range wanted.Instances {
			orders = append(orders, fmt.Sprintf("%s %s, offline: %t", a.Project, a.Desired, a.StartsOffline))
		}
		same(t, "the orders", []string{"shop RUNNING, offline: true", "try STOPPED, offline: false"}, orders)
		_, _, err = s.Versions().Copy(ctx, model.CopyProjectInput{Name: "shop", As: "next"})
		wantCode(t, err, model.NoCapacity)
	})
}

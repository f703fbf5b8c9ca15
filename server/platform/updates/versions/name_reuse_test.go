package versions_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func tryKeyOfShop(s *fixture.Shop) error {
	in := model.CreateAccessKeyInput{Name: "next", Role: model.Deployer, Scope: &model.KeyScope{Project: "shop"}}
	_, _, _, err := s.Access.CreateAccessKey(fixture.Ctx, in)
	return err
}

func otherShopFile() model.ApplyProjectInput {
	in := fixture.ShopFile("page")
	in.Source = "/other/shop"
	return in
}

func TestRemovedProject_PassesNothingOnUnasked(t *testing.T) {
	t.Parallel()
	fixture.WithCopiedShop(t, func(t *testing.T, s *fixture.Shop) {
		key := s.SystemKeyOf("shop")
		s.Put(t, "shop.web", fixture.Digest("1"))
		s.Down(false, model.ProjectRemoved)
		s.Has(tryKeyOfShop(s), "access keys", "volumes or backups", "settings")
		s.Down(true, "")
		s.RestartServer()
		s.Has(tryKeyOfShop(s), "access keys", "variables", "secrets", "images", "volumes or backups", "!settings")
		s.Refuses(otherShopFile(), model.Conflict, "from /src/shop has left access keys")
		plan, err := s.Versions.Plan(fixture.Ctx, fixture.ShopFile("page"), model.InspectMissing)
		fixture.NoError(t, err)
		fixture.Equal(t, "the question for the same source", "", plan.TakesOver)

		s.Must(s.Access.RevokeAccessKey(fixture.Ctx, model.PrincipalOf(key).Key))
		fixture.NoError(t, s.SetVariables(model.Map{"PW": "of the next holder"}))
		s.Has(tryKeyOfShop(s), "!access keys", "!variables", "secrets")
		s.Has(s.Up(otherShopFile()).Warnings, "NAME_REUSED", "secrets")
		fixture.NoError(t, tryKeyOfShop(s))
	})
}

func TestRemovedProject_HidesItsHistoryFromTheNextHolder(t *testing.T) {
	t.Parallel()
	for name, keyIsFirst := range map[string]bool{"the key is first": true, "the apps are first": false} {
		t.Run(name, func(t *testing.T) {
			fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
				s.Up(fixture.ShopFile("payroll"))
				then := model.Moment{Time: new(time.Now())}
				s.Advance(time.Second)
				s.Down(true, "")
				if keyIsFirst {
					fixture.NoError(t, tryKeyOfShop(s))
				}
				s.Up(otherShopFile())
				key := s.SystemKeyOf("shop")

				changes, err := s.Insight.Changes(key, nil, nil, new(model.MaxPage))
				fixture.NoError(t, err)
				var logged, instances []string
				for _, e := range changes.Edges {
					logged = append(logged, e.Node.Object)
				}
				s.Has(logged, "shop/page", "!payroll", "!/src/shop")
				v := s.View()
				v.Scope = state.ScopeOf(key)
				for i := range v.Instances() {
					instances = append(instances, i.AppPath)
				}
				fixture.Equal(t, "the instances", []string{"shop/page"}, instances)
				_, err = s.StateAt(key, then)
				fixture.WantCode(t, err, model.Compacted)
				_, err = s.StateAt(key, model.Moment{Time: new(time.Now())})
				fixture.NoError(t, err)
				s.Must(s.Versions.Remove(key, model.RemoveProjectInput{Name: "shop"}))
			})
		})
	}
}

package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

func (s *shop) tryKeyOfShop() error {
	in := model.CreateAccessKeyInput{Name: "next", Role: model.Deployer, Scope: &model.KeyScope{Project: "shop"}}
	_, _, _, err := s.CreateAccessKey(ctx, in)
	return err
}

func otherShopFile() model.ApplyProjectInput {
	in := shopFile("page")
	in.Source = "/other/shop"
	return in
}

func TestRemovedProject_PassesNothingOnUnasked(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		key := s.systemKeyOf("shop")
		s.put(t, "shop.web", digest("1"))
		s.down(false, model.ProjectRemoved)
		s.has(s.tryKeyOfShop(), "access keys", "volumes or backups", "settings")
		s.down(true, "")
		s.restartServer()
		s.has(s.tryKeyOfShop(), "access keys", "variables", "secrets", "images", "volumes or backups", "!settings")
		s.refuses(otherShopFile(), model.Conflict, "from /src/shop has left access keys")
		plan, err := s.Versions().Plan(ctx, shopFile("page"), model.InspectMissing)
		wantCode(t, err, "")
		same(t, "the question for the same source", "", plan.TakesOver)

		s.must(s.RevokeAccessKey(ctx, model.PrincipalOf(key).Key))
		wantCode(t, s.setVariables(model.Map{"PW": "of the next holder"}), "")
		s.has(s.tryKeyOfShop(), "!access keys", "!variables", "secrets")
		s.has(s.up(otherShopFile()).Warnings, "NAME_REUSED", "secrets")
		wantCode(t, s.tryKeyOfShop(), "")
	})
}

func TestRemovedProject_HidesItsHistoryFromTheNextHolder(t *testing.T) {
	t.Parallel()
	for name, keyIsFirst := range map[string]bool{"the key is first": true, "the apps are first": false} {
		t.Run(name, func(t *testing.T) {
			inShop(t, []int{4096}, func(t *testing.T, s *shop) {
				s.up(shopFile("payroll"))
				then := model.Moment{Time: new(time.Now())}
				s.pass(time.Second)
				s.down(true, "")
				if keyIsFirst {
					wantCode(t, s.tryKeyOfShop(), "")
				}
				s.up(otherShopFile())
				key := s.systemKeyOf("shop")

				changes, err := s.Changes(key, nil, nil, new(model.MaxPage))
				wantCode(t, err, "")
				var logged, instances []string
				for _, e := range changes.Edges {
					logged = append(logged, e.Node.Object)
				}
				s.has(logged, "shop/page", "!payroll", "!/src/shop")
				v := s.View()
				v.Scope = state.ScopeOf(key)
				for i := range v.Instances() {
					instances = append(instances, i.AppPath)
				}
				same(t, "the instances", []string{"shop/page"}, instances)
				_, err = s.StateAt(key, then)
				wantCode(t, err, model.Compacted)
				_, err = s.StateAt(key, model.Moment{Time: new(time.Now())})
				wantCode(t, err, "")
				s.must(s.Versions().Remove(key, model.RemoveProjectInput{Name: "shop"}))
			})
		})
	}
}

package versions_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// An update adds a worker that fails, and the previous file is deployed again. Another muster up would not touch the
// worker, so each view has to advise the pruning.
func TestApplyProject_AFailedServiceThatLeftTheFileGetsAdviceThatCures(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		s.Acts["bad"] = "fail"
		s.Up(fixture.ShopFile("web"))
		s.Apply(fixture.ShopFile("web", "worker=bad"))
		s.Reach(model.ProjectFailed, "")

		plan := s.Up(fixture.ShopFile("web"))

		s.Has(plan.Apps[1].Reason, "is FAILED")
		for _, subject := range []string{"shop", "shop/worker"} {
			why, err := s.Insight.Why(fixture.Ctx, subject, false)
			if err != nil {
				t.Fatal(err)
			}
			s.Has(adviceOf(why), "muster up --prune -p shop", "!muster up again")
		}
		s.Has(adviceOf(s.Insight.WhyCluster(fixture.Ctx).Problems[0]), "muster up --prune -p shop")

		pruning := fixture.ShopFile("web")
		pruning.Prune = true
		s.Up(pruning)

		s.HasProblems()
	})
}

func adviceOf(why *model.Why) (text string) {
	for _, remedy := range why.Remedies {
		text += remedy.Text + "\n"
	}
	return text
}

package health_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A deployed service takes a changed secret only when it restarts, so it has a problem until then.
func TestProblems_ADeployedServiceHasAnOutdatedSecretUntilItRestarts(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		fixture.SetSecret(t, s.Registry, "pw", "leaked")
		web, _, err := s.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
			Type:    new(model.Nano),
			Name:    "web",
			Command: []string{"serve"},
			Runtime: model.Runtime{SecretEnv: []model.SecretVariable{{Variable: "PW", Name: "pw"}}},
		})
		fixture.NoError(t, err)
		codesAfterAWhile := func() (codes []string) {
			s.Advance(5 * time.Minute)
			for _, problem := range state.ProblemsOf(s.View(), string(web.ID)) {
				codes = append(codes, problem.Code)
			}
			return codes
		}
		fixture.Equal(t, "the problems at first", []string(nil), codesAfterAWhile())

		fixture.SetSecret(t, s.Registry, "pw", "fresh")
		fixture.Equal(t, "the problems after the change", []string{"SECRET_OUTDATED"}, codesAfterAWhile())

		s.Must(s.Services.RestartService(fixture.Ctx, web.ID))
		fixture.Equal(t, "the problems after the restart", []string(nil), codesAfterAWhile())
	})
}

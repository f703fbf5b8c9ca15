package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestDeploymentWarnings_NameTheVolumeOfAnApp(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		run(s, database(1, "data:/data"))
		service, _, err := s.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
			Type:    new(model.Nano),
			Name:    "repair",
			Command: []string{"serve"},
			Volumes: []model.VolumeMount{{Name: "data", Path: "/data"}},
		})
		fixture.NoError(t, err)

		s.Has(s.Seen(fixture.Ctx).DeploymentWarnings(service), model.WarnVolumeShared)
	})
}

package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestDeployService_OnTheVolumeOfAnAppNeedsConsent(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		run(s, database(1, "data:/data"))
		repair := model.DeployServiceInput{
			Type:    new(model.Nano),
			Name:    "repair",
			Command: []string{"serve"},
			Volumes: []model.VolumeMount{{Name: "data", Path: "/data"}},
		}

		_, _, err := s.Services.DeployService(fixture.Ctx, repair)
		fixture.WantText(t, err, "acknowledge VOLUME_SHARED:data")

		_, _, err = s.Services.DeployService(base.WithConsent(fixture.Ctx, "VOLUME_SHARED:data"), repair)
		fixture.NoError(t, err)
	})
}

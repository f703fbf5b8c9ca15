package discovery_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

func TestRetiredServices_CountsAServiceDuringItsMaintenance(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{nodeMemoryMB}, func(t *testing.T, f *fixture.Cluster) {
		input := model.DeployServiceInput{Name: "db", Type: new(model.Nano), Command: []string{"serve"}}
		service, _, err := f.Services.DeployService(fixture.Ctx, input)
		fixture.NoError(t, err)
		f.Advance(20 * time.Second)
		ids := []string{string(service.ID)}

		_, err = f.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: service.ID})
		fixture.NoError(t, err)
		fixture.Equal(t, "during the maintenance", ids, f.Discovery.RetiredServices(ids))

		_, err = f.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: service.ID, End: true})
		fixture.NoError(t, err)
		fixture.Equal(t, "after its end", 0, len(f.Discovery.RetiredServices(ids)))
	})
}

package insight_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The plan of the removal of a service names what else its instance has.
func TestRemoveService_ItsPlanNamesWhatElseTheInstanceHas(t *testing.T) {
	t.Parallel()
	server := fixture.NewCluster(t, 4096)
	web, _, err := server.Services.DeployService(fixture.Ctx,
		model.DeployServiceInput{Type: new(model.Nano), Name: "web", Command: []string{"serve"}})
	fixture.NoError(t, err)
	sidecar := model.RegisterServiceInput{InstanceID: web.InstanceID, Name: "sidecar"}
	fixture.NoError(t, fixture.ErrOf3(server.RegisterService(fixture.Ctx, sidecar)))
	site := model.UpdateInstanceInput{ID: web.InstanceID, Hosts: []model.HostInput{{Host: "a.internal", Port: new(81)}}}
	fixture.NoError(t, fixture.ErrOf3(server.Fleet.UpdateInstance(fixture.Ctx, site)))

	plan, err := server.Previews.Describe(fixture.Ctx, "removeService", map[string]any{"id": "web"})
	fixture.NoError(t, err)
	fixture.Equal(t, "the plan",
		[]string{"the instance also has these services: sidecar", "these domains are removed: a.internal"}, plan[2:])
}

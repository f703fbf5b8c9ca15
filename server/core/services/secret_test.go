package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A container gets its secrets when it starts, so a restart of the service restarts the instance only for a new value.
func TestRestart_GivesADeployedServiceTheChangedSecret(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	fixture.SetSecret(t, server.ControlPlane, "pw", "leaked")
	web, _, err := server.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
		Type:    new(model.Nano),
		Name:    "web",
		Command: []string{"serve"},
		Runtime: model.Runtime{SecretEnv: []model.SecretVariable{{Variable: "PW", Name: "pw"}}},
	})
	fixture.NoError(t, err)
	wantAssigned := func(password string, generation int64) {
		t.Helper()
		node := server.View().LiveNode("n1")
		wanted, err := server.NodeSync.Assignments(fixture.Ctx, node.UID, node.Incarnation)
		fixture.NoError(t, err)
		own := wanted.Instances[len(wanted.Instances)-1]
		value, err := server.Catalog.AssignedSecret(fixture.Ctx, node.UID, node.Incarnation, own.Runtime.SecretEnv[0].ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "the password", password, string(value))
		fixture.Equal(t, "the generation of the instance", generation, own.Generation)
	}

	fixture.NoError(t, fixture.ErrOf3(server.Services.RestartService(fixture.Ctx, web.ID)))
	wantAssigned("leaked", 1)

	fixture.SetSecret(t, server.ControlPlane, "pw", "second")
	fixture.NoError(t, fixture.ErrOf3(server.Services.RestartService(fixture.Ctx, web.ID)))
	wantAssigned("second", 2)

	fixture.SetSecret(t, server.ControlPlane, "pw", "third")
	fixture.NoError(t, fixture.ErrOf3(server.Fleet.RestartInstance(fixture.Ctx, web.InstanceID)))
	wantAssigned("third", 3)
}

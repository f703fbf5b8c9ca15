package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A change of labels gives the node no new assignment, so that no process and no check starts again. A deployed
// service accepts that change, although it refuses every other update.
func TestLabels_ChangeWithoutAnAssignment(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	deployed, _, err := server.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
		InstanceID: new(model.InstanceID("i-1")),
		Name:       "web",
		Command:    []string{"serve"},
	})
	fixture.NoError(t, err)
	shop := model.Map{"team": "shop"}

	labelled, _, err := server.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "web", SetLabels: shop})
	fixture.NoError(t, err)

	fixture.Equal(t, "labels", shop, labelled.Labels)
	fixture.Equal(t, "generation", deployed.Generation, labelled.Generation)
	fixture.Equal(t, "revision of the assignment", deployed.DesiredRevision, labelled.DesiredRevision)
	_, _, err = server.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "web", SetLabels: shop, Port: new(80)})
	fixture.Equal(t, "error for labels with a port", model.Conflict, model.CodeOf(err))
}

// A service gets the labels of the instance that is launched for it. A selector that matches such a service would
// terminate that instance, which needs consent.
func TestRemoveServices_TerminatingAnInstanceIsARisk(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	shop := model.Map{"team": "shop"}
	web, _, err := server.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
		Type:    new(model.Nano),
		Name:    "web",
		Command: []string{"serve"},
		Labels:  shop,
	})
	fixture.NoError(t, err)
	sidecar := model.RegisterServiceInput{InstanceID: web.InstanceID, Name: "sidecar", Labels: shop}
	fixture.NoError(t, fixture.ErrOf3(server.RegisterService(fixture.Ctx, sidecar)))

	_, err = server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: shop})

	risks := model.RisksOf(err)
	if len(risks) != 1 || risks[0].Risk != "INSTANCE_TERMINATED:"+string(web.InstanceID) {
		t.Fatalf("error = %v, want one risk for the instance %s", err, web.InstanceID)
	}
	fixture.Equal(t, "instance after the refusal", model.WantRunning, server.View().Instance(web.InstanceID).Desired)

	accepted := model.RemoveServicesInput{Selector: shop, Acknowledge: []string{risks[0].Risk}}
	result, err := server.RemoveServices(fixture.Ctx, accepted)
	fixture.NoError(t, err)
	fixture.Equal(t, "removed services", 2, len(result.Services))
	fixture.Equal(t, "instance after the consent", model.WantTerminated, server.View().Instance(web.InstanceID).Desired)
}

// The removal of one service takes no other service and no domain with it.
func TestRemoveService_RefusesToTakeOtherServicesWithIt(t *testing.T) {
	t.Parallel()
	server := openServerForSettings(t)
	web, _, err := server.Services.DeployService(fixture.Ctx,
		model.DeployServiceInput{Type: new(model.Nano), Name: "web", Command: []string{"serve"}})
	fixture.NoError(t, err)
	sidecar := model.RegisterServiceInput{InstanceID: web.InstanceID, Name: "sidecar"}
	fixture.NoError(t, fixture.ErrOf3(server.RegisterService(fixture.Ctx, sidecar)))
	site := model.UpdateInstanceInput{ID: web.InstanceID, Hosts: []model.HostInput{{Host: "a.internal", Port: new(81)}}}
	fixture.NoError(t, fixture.ErrOf3(server.Fleet.UpdateInstance(fixture.Ctx, site)))

	fixture.WantCode(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, "web")), model.Conflict)
	fixture.Equal(t, "instance after the refusal", model.WantRunning, server.View().Instance(web.InstanceID).Desired)

	fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, "sidecar")))
	fixture.WantText(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, "web")), "it also has a domain")

	site = model.UpdateInstanceInput{ID: web.InstanceID, RemoveHosts: []string{"a.internal"}}
	fixture.NoError(t, fixture.ErrOf3(server.Fleet.UpdateInstance(fixture.Ctx, site)))
	fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, "web")))
}

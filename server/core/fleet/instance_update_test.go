package fleet_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A running instance gets a larger size at its next start. The memory is reserved at once, so that the start can't lack
// it.
func TestUpdateInstance_ReservesALargerSizeAtOnce(t *testing.T) {
	t.Parallel()
	const wholeNodeMB = 1024
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: wholeNodeMB, Features: model.Features()})
	id := launchRunningInstance(t, node, fixture.Launch(model.Nano)).ID

	_, _, err := server.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: id, MemLimitMB: wholeNodeMB + 1})
	fixture.WantCode(t, err, model.NoCapacity)

	_, _, err = server.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: id, MemLimitMB: wholeNodeMB})
	fixture.NoError(t, err)
	fixture.Equal(t, "limit before the restart", nanoMB, server.View().Instance(id).MemLimitMB)
	fixture.Equal(t, "reserved before the restart", wholeNodeMB, server.Fleet.Allocated(node.Node).MemoryMB)

	_, _, err = server.Fleet.RestartInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	fixture.Equal(t, "limit after the restart", wholeNodeMB, server.View().Instance(id).MemLimitMB)
}

// An instance that is to shrink may use its memory until its next start. Only then can a queued instance have it.
func TestUpdateInstance_ReleasesMemoryAtTheNextStart(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: mediumMB, Features: model.Features()})
	id := server.Launch(t, fixture.Launch(model.Medium)).ID // fills the node

	_, _, err := server.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: id, Type: model.Micro})
	fixture.NoError(t, err)
	queued := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Queue: true})
	fixture.Equal(t, "limit before the restart", mediumMB, server.View().Instance(id).MemLimitMB)
	fixture.Equal(t, "reserved before the restart", mediumMB, server.Fleet.Allocated(node.Node).MemoryMB)
	fixture.RequireSameOnDisk(t, server)

	_, _, err = server.Fleet.RestartInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	fixture.WantStatus(t, server, queued.ID, model.Provisioning)
	fixture.Equal(t, "limit after the restart", microMB, server.View().Instance(id).MemLimitMB)
	fixture.Equal(t, "reserved after the restart", microMB+nanoMB, server.Fleet.Allocated(node.Node).MemoryMB)
}

// A protected instance can't be terminated, not even by removing the service for which it was launched. The protection
// does not keep an operator from removing and forgetting its node.
func TestUpdateInstance_ProtectionPreventsTermination(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	service, _, err := server.Services.DeployService(fixture.Ctx, model.DeployServiceInput{
		Name:    "web",
		Command: []string{"httpd"},
		Port:    80,
		Type:    new(model.Nano), // launches an instance for the service
	})
	fixture.NoError(t, err)

	protect := model.UpdateInstanceInput{ID: service.InstanceID, Protected: new(true)}
	_, _, err = server.Fleet.UpdateInstance(fixture.Ctx, protect)
	fixture.NoError(t, err)

	_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, service.InstanceID)
	fixture.WantCode(t, err, model.Conflict)
	_, _, err = server.RemoveService(fixture.Ctx, service.ID)
	fixture.WantCode(t, err, model.Conflict)

	// The node can be removed and forgotten, although the protected instance is on it.
	_, _, err = server.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse)
	fixture.NoError(t, err)
	_, _, err = server.Fleet.ForgetNode(fixture.Ctx, "n1")
	fixture.NoError(t, err)
}

// An old agent, which names no features, would ignore rescue mode and a grace period for stops, so the server refuses
// both. A size and a restart policy need nothing new of the agent.
func TestUpdateInstance_RefusesWhatAnOldAgentWouldIgnore(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	oldNode := joinNode(t, server, nodeSpec{ID: "n1", Features: nil})
	id := launchRunningInstance(t, oldNode, fixture.Launch(model.Nano)).ID

	_, _, err := server.Fleet.RescueInstance(fixture.Ctx, id)
	fixture.WantCode(t, err, model.Conflict)

	_, _, err = server.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: id, StopGrace: new(time.Minute)})
	fixture.WantCode(t, err, model.Conflict)

	sizeAndPolicy := model.UpdateInstanceInput{ID: id, Type: model.Small, Restart: model.RestartAlways}
	_, _, err = server.Fleet.UpdateInstance(fixture.Ctx, sizeAndPolicy)
	fixture.NoError(t, err)
}

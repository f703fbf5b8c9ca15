package nodesync_test

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An agent that has restarted lists its machines (containers) in its registration. If an instance that ran is not among
// them, it has failed. A registration proves nothing about an instance that has never run.
func TestRegisterNode_FailsAnInstanceThatARestartedAgentLacks(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	for number, test := range []struct {
		name        string
		incarnation int64  // counts the agent's starts; the first registration has 1
		bootID      string // the first registration has none
		features    []string
		wantLacking model.InstanceStatus // of the instance that ran, and that the registration lacks
	}{
		{
			name:        "the agent has restarted",
			incarnation: 2,
			features:    model.Features(),
			wantLacking: model.Failed,
		},
		{
			name:        "the node has booted from an older copy of its disk, so the incarnation repeats",
			incarnation: 1,
			bootID:      "another boot",
			features:    model.Features(),
			wantLacking: model.Failed,
		},
		{
			name:        "not for a late duplicate of the first registration",
			incarnation: 1,
			features:    model.Features(),
			wantLacking: model.Running,
		},
		{
			name:        "not for an agent without features, which may report its machines later",
			incarnation: 2,
			features:    nil,
			wantLacking: model.Running,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			nodeName := fmt.Sprint("n", number)
			node := joinNode(t, server, firstRegistration(nodeName))
			listed, lacking := launchOnNode(t, server, nodeName), launchOnNode(t, server, nodeName)
			bothRun := node.nextReport(
				instanceReport{ID: listed.ID, Status: model.Running},
				instanceReport{ID: lacking.ID, Status: model.Running})
			node.send(t, bothRun)
			neverRan := launchOnNode(t, server, nodeName)

			again := firstRegistration(nodeName)
			again.UID, again.Incarnation = &node.UID, test.incarnation
			again.BootID, again.Features = test.bootID, test.features
			again.Instances = bothRun.Instances[:1] // only the instance "listed"
			_, err := server.NodeSync.RegisterNode(fixture.Ctx, again)

			fixture.NoError(t, err)
			fixture.WantStatus(t, server, listed.ID, model.Running)
			fixture.WantStatus(t, server, lacking.ID, test.wantLacking)
			fixture.WantStatus(t, server, neverRan.ID, model.Provisioning)
		})
	}
}

// After its registration, an old agent reports only when its assignments change, but rollouts wait for a report. So if
// an agent registers with its assignments already applied, the server raises their revision, once. That looks like a
// change, and makes the agent report.
func TestRegisterNode_MakesAnUpToDateAgentReport(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	instance := server.Launch(t, fixture.Launch(model.Nano))
	// The answer to a heartbeat has the present revision. The agent registers again as having applied it.
	present := node.sendHeartbeat(t)
	upToDate := firstRegistration("n1")
	upToDate.UID, upToDate.Epoch, upToDate.AppliedRevision = &node.UID, present.Epoch, present.DesiredRevision
	upToDate.Instances = []instanceReport{{
		Machine:    instance.Machine,
		Epoch:      present.Epoch,
		ID:         instance.ID,
		Generation: instance.Generation,
		Status:     model.Provisioning,
		CPULimit:   instance.CPULimit,
		MemLimitMB: instance.MemLimitMB,
		BaseImage:  instance.BaseImage,
	}}

	_, err := server.NodeSync.RegisterNode(fixture.Ctx, upToDate)
	fixture.NoError(t, err)
	raised := node.sendHeartbeat(t).DesiredRevision
	if raised <= present.DesiredRevision {
		t.Errorf("desired revision = %d, want more than %d", raised, present.DesiredRevision)
	}

	_, err = server.NodeSync.RegisterNode(fixture.Ctx, upToDate)
	fixture.NoError(t, err)
	fixture.Equal(t, "desired revision after a repetition", raised, node.sendHeartbeat(t).DesiredRevision)
}

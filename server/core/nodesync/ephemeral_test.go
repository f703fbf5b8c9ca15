package nodesync_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The log of an ephemeral instance is readable after its termination. The reader learns of each gap: at the start of
// the log, and when the node no longer has any of it.
func TestInstanceLogs_OutlastAnEphemeralInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		registration := firstRegistration("n1")
		registration.Features = model.Features()
		node := joinNode(t, server, registration)
		agent := connectLogAgent(t, node)
		instance := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true})
		node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Stopped, ExitCode: new(0), Output: "6789"})
		node.reportNoInstances(t)
		fixture.WantStatus(t, server, instance.ID, model.Terminated)
		follow := model.InstanceLogsInput{ID: instance.ID, Follow: true}

		agent.setLog(instance.Machine, machineLog{Text: "0123456789", KeptFrom: 2, HasEnded: true})
		pieces, err := readLog(server, follow)
		fixture.NoError(t, err)
		fixture.Equal(t, "text", "23456789", pieces.text())
		fixture.Equal(t, "skipped bytes", 2, pieces[0].Skipped)
		fixture.Equal(t, "a kept log is incomplete", false, pieces.last().Incomplete)

		agent.deleteLog(instance.Machine)
		pieces, err = readLog(server, follow)
		fixture.NoError(t, err)
		fixture.Equal(t, "an expired log is incomplete", true, pieces.last().Incomplete)
	})
}

// An ephemeral instance that waits for a node in a backup may have run before that backup is restored.
func TestRestore_EndsTheEphemeralInstancesInTheQueue(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	agent := joinAgent(t, server, "a")
	waiting := server.Launch(t, model.LaunchInstanceInput{
		Type:         model.Nano,
		Image:        "minimal",
		Ephemeral:    true,
		Queue:        true,
		NodeSelector: model.Map{"zone": "none"},
	})
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)
	server = fixture.Open(t, setup)
	agent.reconnect(t, server)
	launchOnNode(t, server, "a")
	agent.startAssignedInstances(t, server)
	server.Stop()

	restoreBackup()
	server = fixture.Open(t, setup)
	agent.reportWhatRuns(t, server)

	ended := fixture.WantStatus(t, server, waiting.ID, model.Terminated)
	fixture.Equal(t, "reason", model.BecauseInstanceLost, ended.ReasonCode())
}

// A server that was rolled back to a snapshot notices that from the epoch which a restarted agent has stored. It ends
// the ephemeral instances that were waiting or starting at the snapshot, because they may have run since.
func TestRestore_RunsNoEphemeralInstanceAgainOnARestartedAgent(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	registration := firstRegistration("a")
	registration.Features = model.Features()
	agent := &lastingAgent{fixture.AgentMemory{Node: joinNode(t, server, registration).Node}}
	job := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true, Queue: true}
	starting := server.Launch(t, job)
	job.NodeSelector = model.Map{"zone": "none"}
	waiting := server.Launch(t, job)
	server.Stop()
	rollBack := backUpDatabase(t, setup.Dir)
	server = fixture.Open(t, setup)
	registration.UID = &agent.Node.UID
	joinNode(t, server, registration)
	launchOnNode(t, server, "a")
	lastEpoch := agent.fetch(t, server).Epoch
	server.Stop()

	rollBack()
	server = fixture.Open(t, setup)
	registration.Incarnation++
	registration.Epoch = lastEpoch // with no applied revision and no container
	joinNode(t, server, registration)

	fixture.WantStatus(t, server, waiting.ID, model.Terminated)
	fixture.WantStatus(t, server, starting.ID, model.Terminating)
}

// An ephemeral instance that was launched after the backup is found as what it is, and ends with its lifetime.
func TestRestore_FindsAnEphemeralInstanceWithItsLifetime(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	registration := firstRegistration("a")
	registration.Features = model.Features()
	agent := &lastingAgent{fixture.AgentMemory{Node: joinNode(t, server, registration).Node}}
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)
	server = fixture.Open(t, setup)
	registration.UID = &agent.Node.UID
	joinNode(t, server, registration)
	job := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true, MaxLifetime: new(time.Hour)}
	running, finished := server.Launch(t, job), server.Launch(t, job)
	if left := agent.fetch(t, server).Instances[0].Lifetime; left <= 0 || left > time.Hour {
		t.Errorf("the node is given a lifetime of %s", left)
	}
	server.Stop()

	restoreBackup()
	server = fixture.Open(t, setup)
	agent.Machines[1].Status, agent.Machines[1].ReasonCode = model.Failed, model.BecauseLifetimeExpired
	agent.reportWhatRuns(t, server)

	found := unknownInstancesByMachine(server)
	fixture.Equal(t, "end of the lifetime", running.ExpiresAt, found[running.Machine].ExpiresAt)
	for instance := range server.View().InstancesIn(model.Terminating) {
		found[instance.Machine] = instance
	}
	fixture.Equal(t, "reason of the finished one", model.BecauseLifetimeExpired, found[finished.Machine].ReasonCode())
}

// An instance that was launched after the backup is found in its project, and that is closed again.
func TestRestore_FindsAnInstanceInItsProject(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	registration := firstRegistration("a")
	registration.Features = append(model.Features(), model.FeatureFilter, model.FeatureForwarding)
	agent := &lastingAgent{fixture.AgentMemory{Node: joinNode(t, server, registration).Node}}
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)
	server = fixture.Open(t, setup)
	registration.UID = &agent.Node.UID
	joinNode(t, server, registration)
	launched := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Project: "shop"})
	agent.fetch(t, server)
	server.Stop()

	restoreBackup()
	server = fixture.Open(t, setup)
	agent.reportWhatRuns(t, server)

	fixture.Equal(t, "its project", "shop", unknownInstancesByMachine(server)[launched.Machine].Project)
	fixture.Equal(t, "the project is closed", true, state.Projects.Get(server.View(), "shop").Closed)
}

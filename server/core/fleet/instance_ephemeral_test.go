package fleet_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/resources/network"
)

func ephemeralLaunch() model.LaunchInstanceInput {
	return model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true}
}

// result is what a program reads from an ephemeral instance.
type result struct {
	Status   model.InstanceStatus
	Code     model.ReasonCode
	ExitCode *int
	Output   string
}

func wantResult(t *testing.T, server *fixture.Server, id model.InstanceID, want result) {
	t.Helper()
	got := server.View().Instance(id)
	fixture.Equal(t, "result of "+string(id), want, result{got.Status, got.ReasonCode(), got.ExitCode, got.Output})
}

// wantOrder expects what a node is told to do with its only instance.
func wantOrder(t *testing.T, node *fakeNode, want model.DesiredStatus) {
	t.Helper()
	assigned, err := node.server.NodeSync.Assignments(fixture.Ctx, node.UID, node.Incarnation)
	fixture.NoError(t, err)
	fixture.Equal(t, "order to the node", want, assigned.Instances[0].Desired)
}

// However the run of an ephemeral instance ends, the instance is terminated, keeps its result, and is no problem. Only
// a command that has exited by itself has an exit code.
func TestEphemeral_IsTerminatedWithItsResult(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name         string
		isStopped    bool // on request, before the report
		end          instanceReport
		wantCode     model.ReasonCode
		wantExitCode *int
	}{
		{
			name:         "success",
			end:          instanceReport{Status: model.Stopped, ReasonCode: model.BecauseExited, ExitCode: new(0)},
			wantCode:     model.BecauseExited,
			wantExitCode: new(0),
		},
		{
			name:         "failure",
			end:          instanceReport{Status: model.Failed, ReasonCode: model.BecauseExited, ExitCode: new(3)},
			wantCode:     model.BecauseExited,
			wantExitCode: new(3),
		},
		{
			name:     "a failed start",
			end:      instanceReport{Status: model.Failed, ReasonCode: model.BecauseStartFailed},
			wantCode: model.BecauseStartFailed,
		},
		{
			name:     "out of memory",
			end:      instanceReport{Status: model.Failed, ReasonCode: model.BecauseOutOfMemory, ExitCode: new(137)},
			wantCode: model.BecauseOutOfMemory,
		},
		{
			name:     "a reboot from inside",
			end:      instanceReport{Status: model.Failed, ReasonCode: model.BecauseRebooted, ExitCode: new(133)},
			wantCode: model.BecauseRebooted,
		},
		{
			name:      "a stop, which the command answers with 0",
			isStopped: true,
			end:       instanceReport{Status: model.Stopped, ReasonCode: model.BecauseStopped, ExitCode: new(0)},
			wantCode:  model.BecauseStopped,
		},
		{
			name:         "an exit before the stop has reached the node",
			isStopped:    true,
			end:          instanceReport{Status: model.Stopped, ReasonCode: model.BecauseExited, ExitCode: new(3)},
			wantCode:     model.BecauseExited,
			wantExitCode: new(3),
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, fixture.Setup{})
				node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
				id := launchRunningInstance(t, node, ephemeralLaunch()).ID
				if test.isStopped {
					fixture.NoError(t, fixture.ErrOf3(server.Fleet.StopInstance(fixture.Ctx, id)))
					wantOrder(t, node, model.WantStopped)
				}

				test.end.ID, test.end.Output = id, "last words"
				node.sendReport(t, test.end)
				wantOrder(t, node, model.WantTerminated)
				fixture.Equal(t, "reserved memory", 0, server.Fleet.Allocated(node.Node).MemoryMB)
				sleepWithHeartbeats(t, node, 10*time.Second)
				fixture.Equal(t, "problems", 0, server.CountProblems())

				node.reportNoInstances(t)
				wantResult(t, server, id, result{model.Terminated, test.wantCode, test.wantExitCode, "last words"})
				wantConsistentChangeLog(t, server)
			})
		})
	}
}

func TestEphemeral_EndsWithItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
		id := launchRunningInstance(t, node, ephemeralLaunch()).ID

		fixture.NoError(t, fixture.ErrOf3(server.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse)))

		wantResult(t, server, id, result{Status: model.Terminated, Code: model.BecauseInstanceLost})
	})
}

// After a power failure, a node may have no record of a container whose command had begun.
func TestEphemeral_IsNotLaunchedAgainAfterAReboot(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	registration := firstRegistration(nodeSpec{ID: "n1", Features: model.Features()})
	registration.BootID = "first"
	registered, err := server.NodeSync.RegisterNode(fixture.Ctx, registration)
	fixture.NoError(t, err)
	id := server.Launch(t, ephemeralLaunch()).ID

	registration.UID, registration.BootID, registration.Incarnation = &registered.Node.UID, "second", 2
	fixture.NoError(t, fixture.ErrOf(server.NodeSync.RegisterNode(fixture.Ctx, registration)))

	wantResult(t, server, id, result{Status: model.Terminating, Code: model.BecauseNodeRestarted})
}

func TestEphemeral_EndsAtItsQueueTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		input := ephemeralLaunch()
		input.Queue, input.QueueTimeout = true, new(time.Minute)
		id := server.Launch(t, input).ID

		synctest.Sleep(62 * time.Second)

		wantResult(t, server, id, result{Status: model.Terminated, Code: model.BecauseQueueTimeout})
	})
}

// The lifetime counts from the placement, and survives a restart of the server. At its end the node first stops the
// instance, so that the output is kept.
func TestMaxLifetime_StopsAndTerminates(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, setup)
		input := ephemeralLaunch()
		input.Queue, input.MaxLifetime = true, new(time.Minute)
		id := server.Launch(t, input).ID
		synctest.Sleep(5 * time.Minute)
		fixture.Equal(t, "expiry in the queue", nil, fixture.WantStatus(t, server, id, model.Pending).ExpiresAt)

		node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
		fixture.Equal(t, "time left", time.Minute, time.Until(*server.View().Instance(id).ExpiresAt))
		server.Stop()
		server = fixture.Open(t, setup)
		node.server = server
		node.sendReport(t, instanceReport{ID: id, Status: model.Running})
		sleepWithHeartbeats(t, node, 59*time.Second)
		fixture.WantStatus(t, server, id, model.Running)

		sleepWithHeartbeats(t, node, 2*time.Second)
		wantOrder(t, node, model.WantStopped)
		stopped := instanceReport{ID: id, Status: model.Stopped, ReasonCode: model.BecauseStopped}
		stopped.ExitCode, stopped.Output = new(143), "still waiting"
		node.sendReport(t, stopped)
		node.reportNoInstances(t)

		wantResult(t, server, id, result{model.Terminated, model.BecauseLifetimeExpired, nil, "still waiting"})
	})
}

func TestEphemeral_RefusesWhatWouldOutlastItsRun(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	id := launchRunningInstance(t, node, ephemeralLaunch()).ID
	withPath := []model.HostInput{{Host: "https://ci.localhost/job", Port: new(80)}}

	for field, input := range map[string]model.LaunchInstanceInput{
		"persistent":  {Ephemeral: true, Persistent: true},
		"rootVolume":  {Ephemeral: true, RootVolume: "dev.root"},
		"protected":   {Ephemeral: true, Protected: true},
		"restart":     {Ephemeral: true, Restart: model.RestartOnFailure},
		"hosts":       {Ephemeral: true, Hosts: withPath},
		"maxLifetime": {MaxLifetime: new(time.Hour)},
	} {
		input.Type, input.Image, input.Name = model.Nano, "minimal", "job"
		fixture.WantField(t, fixture.ErrOf3(server.Fleet.LaunchInstance(fixture.Ctx, input)), field)
	}
	for field, input := range map[string]model.UpdateInstanceInput{
		"protected": {ID: id, Protected: new(true)},
		"restart":   {ID: id, Restart: model.RestartAlways},
		"hosts":     {ID: id, Hosts: withPath},
	} {
		fixture.WantField(t, fixture.ErrOf3(server.Fleet.UpdateInstance(fixture.Ctx, input)), field)
	}
	fixture.WantText(t, fixture.ErrOf3(server.Fleet.RestartInstance(fixture.Ctx, id)), "is ephemeral")
	fixture.WantText(t, fixture.ErrOf3(server.Fleet.RescueInstance(fixture.Ctx, id)), "is ephemeral")
}

// An older agent would start the instance again after a reboot.
func TestEphemeral_NeedsAnAgentThatKnowsIt(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "old"})

	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, ephemeralLaunch())

	want := "its agent lacks the feature ephemeral: upgrade muster on the node"
	fixture.Equal(t, "reason of the node", want, fixture.CapacityReasons(t, err)["old"])
}

// useAllAddresses launches and terminates one instance for each address of a node, and returns the first address.
func useAllAddresses(t *testing.T, node *fakeNode, input model.LaunchInstanceInput) (first string) {
	t.Helper()
	for number := range network.AddressesPerNode {
		instance := node.server.Launch(t, input)
		fixture.NoError(t, fixture.ErrOf3(node.server.Fleet.TerminateInstance(fixture.Ctx, instance.ID)))
		node.reportNoInstances(t)
		if number == 0 {
			first = instance.Addr
		}
		time.Sleep(time.Millisecond)
	}
	return first
}

// The address of a terminated instance rests, because clients may still know it. A pool would use up all addresses
// within that time, so an address that no service has used is taken early.
func TestEphemeral_LeavesItsAddressToTheNextIfNoneIsFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", Features: []string{model.FeatureEphemeral}})
		oldest := useAllAddresses(t, node, ephemeralLaunch())

		fixture.Equal(t, "address", oldest, server.Launch(t, ephemeralLaunch()).Addr)
	})
}

func TestQueue_PlacesAnInstanceWhenAnAddressHasRested(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const rest = time.Minute
		server := fixture.Open(t, fixture.Setup{Opts: core.Options{AddressRest: rest}})
		node := joinNode(t, server, nodeSpec{ID: "n1"})
		input := fixture.Launch(model.Nano)
		useAllAddresses(t, node, input)
		input.Queue = true
		waiting := server.Launch(t, input)
		fixture.Equal(t, fmt.Sprint("status within ", rest), model.Pending, waiting.Status)

		sleepWithHeartbeats(t, node, rest+2*time.Second)

		fixture.WantStatus(t, server, waiting.ID, model.Provisioning)
	})
}

package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// When the program of an instance fails, the server stores how it has ended, releases its capacity, and tells the agent
// not to start it again.
func TestReportInstances_StoresHowAnInstanceHasFailed(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	instance := server.Launch(t, fixture.Launch(model.Nano))

	node.sendReport(t, instanceReport{
		ID:       instance.ID,
		Status:   model.Failed,
		Reason:   "exited with status 7",
		ExitCode: new(7),
		Output:   "no such file\n\x00\xff",
	})

	failed := fixture.WantStatus(t, server, instance.ID, model.Failed)
	fixture.Equal(t, "exit code", new(7), failed.ExitCode)
	fixture.Equal(t, "reason", "exited with status 7", failed.StatusReason)
	fixture.Equal(t, "output, as valid text", "no such file\n\uFFFD\uFFFD", failed.Output)
	fixture.Equal(t, "capacity is reserved", false, failed.Reserved)
	fixture.Equal(t, "the assignment says that it has ended", true, node.fetchAssignments(t).Instances[0].Ended)
}

// A node knows only that an instance has stopped, not who has asked for that. So its reports don't replace the reason
// of a requested stop.
func TestReportInstances_KeepsTheReasonOfARequestedStop(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	id := launchRunningInstance(t, node).ID
	_, _, err := server.Fleet.StopInstance(fixture.Ctx, id)
	fixture.NoError(t, err)
	hasStopped := instanceReport{ID: id, Status: model.Stopped, Reason: "stopped"}

	node.sendReport(t, hasStopped)
	first := fixture.WantStatus(t, server, id, model.Stopped)
	fixture.Equal(t, "reason", "a stop was requested", first.StatusReason)

	node.sendReport(t, hasStopped)
	second := fixture.WantStatus(t, server, id, model.Stopped)
	fixture.Equal(t, "reason after the next report", "a stop was requested", second.StatusReason)
	fixture.Equal(t, "revision, unchanged by the next report", first.Revision, second.Revision)
}

// An instance that a report lacks has failed only if the agent has already applied the assignment of that instance. The
// agent has applied it if the report's AppliedRevision has reached the instance's DesiredRevision. All three reports
// here list no instance.
func TestReportInstances_AMissingInstanceFailsOnlyIfTheAgentKnewOfIt(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	instance := server.Launch(t, fixture.Launch(model.Nano))

	fromBeforeTheLaunch := node.nextReport()
	fromBeforeTheLaunch.AppliedRevision = instance.DesiredRevision - 1
	node.send(t, fromBeforeTheLaunch)
	fixture.WantStatus(t, server, instance.ID, model.Provisioning)

	// A restore begins a new epoch, and may reuse revisions. So a revision of another epoch proves nothing.
	fromAnotherEpoch := node.nextReport()
	fromAnotherEpoch.AppliedRevision, fromAnotherEpoch.Epoch = instance.DesiredRevision, "another"
	node.send(t, fromAnotherEpoch)
	fixture.WantStatus(t, server, instance.ID, model.Provisioning)

	upToDate := node.nextReport()
	upToDate.AppliedRevision = instance.DesiredRevision
	node.send(t, upToDate)
	fixture.WantStatus(t, server, instance.ID, model.Failed)
}

// Reports can overtake each other. One that arrives after a newer one changes nothing.
func TestReportInstances_IgnoresAnOvertakenReport(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	instance := server.Launch(t, fixture.Launch(model.Nano))
	olderWithoutInstance := node.nextReport() // if applied, it would make the instance FAILED
	newer := node.nextReport(instanceReport{ID: instance.ID, Status: model.Running})

	node.send(t, newer)
	node.send(t, olderWithoutInstance)

	fixture.WantStatus(t, server, instance.ID, model.Running)
}

// A stopped instance can't run again without an order. The server ignores and counts such a part of a report, and
// applies the rest.
func TestReportInstances_IgnoresOnlyTheImpossiblePartOfAReport(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	stopped := server.Launch(t, fixture.Launch(model.Nano))
	running := server.Launch(t, fixture.Launch(model.Nano))
	node.sendReport(t,
		instanceReport{ID: stopped.ID, Status: model.Stopped},
		instanceReport{ID: running.ID, Status: model.Running})

	node.sendReport(t,
		instanceReport{ID: stopped.ID, Status: model.Running}, // impossible
		instanceReport{ID: running.ID, Status: model.Stopped})

	fixture.WantStatus(t, server, stopped.ID, model.Stopped)
	fixture.WantStatus(t, server, running.ID, model.Stopped)
	fixture.Equal(t, "ignored parts of reports", 1, server.Stats().Ignored)
}

// A failed instance has released its capacity, which another may have taken. No report brings it back, or the node
// would be overbooked.
func TestReportInstances_CannotReviveAFailedInstance(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	fitsOneInstance := firstRegistration("n1")
	fitsOneInstance.MemoryMB = nanoMB
	node := joinNode(t, server, fitsOneInstance)
	failed := server.Launch(t, fixture.Launch(model.Nano))
	node.sendReport(t, instanceReport{ID: failed.ID, Status: model.Failed})
	successor := server.Launch(t, fixture.Launch(model.Nano))

	for _, claimed := range []model.InstanceStatus{model.Provisioning, model.Running, model.Stopping} {
		node.sendReport(t,
			instanceReport{ID: failed.ID, Status: claimed},
			instanceReport{ID: successor.ID, Status: model.Running})

		fixture.WantStatus(t, server, failed.ID, model.Failed)
	}
	fixture.CheckCapacity(t, server) // the node is not overbooked
}

// If the machine (container) of a terminated instance appears in a report again, the answer tells the node to remove
// it.
func TestReportInstances_OrdersTheRemovalOfATerminatedMachine(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	instance := server.Launch(t, fixture.Launch(model.Nano))
	_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	node.reportNoInstances(t) // confirms the termination

	toRemove := node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Running})

	fixture.Equal(t, "machines to remove", []string{instance.Machine}, toRemove)
}

// A report may have only the differences from an earlier one. An instance that it omits is then unchanged, and one is
// missing only if the report lists it as gone.
func TestReportInstances_AcceptsDifferencesFromTheLastReport(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	omitted := server.Launch(t, fixture.Launch(model.Nano))
	gone := server.Launch(t, fixture.Launch(model.Nano))
	whole := node.nextReport(
		instanceReport{ID: omitted.ID, Status: model.Running},
		instanceReport{ID: gone.ID, Status: model.Running})
	node.send(t, whole)

	// Since names the report from which this one differs. This one lists no instance, and one container as gone.
	oneGone := node.nextReport()
	oneGone.Since, oneGone.Gone = whole.Sequence, []string{gone.Machine}
	node.send(t, oneGone)
	fixture.WantStatus(t, server, omitted.ID, model.Running)
	fixture.WantStatus(t, server, gone.ID, model.Failed)

	// Differences can also add a container. The server has not launched this one, so it becomes an UNKNOWN instance
	// with the next free id, i-3.
	oneAdded := node.nextReport(instanceReport{
		Machine:    "other-i-99-1",
		Epoch:      whole.Epoch,
		ID:         "i-99",
		Generation: 1,
		Status:     model.Running,
	})
	oneAdded.Since = oneGone.Sequence
	node.send(t, oneAdded)
	fixture.WantStatus(t, server, "i-3", model.Unknown)
	fixture.WantStatus(t, server, omitted.ID, model.Running)
}

// A report may have only the differences from the report that its field Since names. The server keeps only the last
// report of a node, so it refuses differences from an earlier one.
func TestReportInstances_RefusesDifferencesFromAnEarlierReport(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	instance := server.Launch(t, fixture.Launch(model.Nano))
	earlier := node.nextReport(instanceReport{ID: instance.ID, Status: model.Running})
	last := node.nextReport(instanceReport{ID: instance.ID, Status: model.Running})
	node.send(t, earlier)
	node.send(t, last)

	differences := node.nextReport()
	differences.Since, differences.Gone = earlier.Sequence, []string{instance.Machine}
	_, _, err := server.NodeSync.ReportInstances(fixture.Ctx, differences)

	fixture.WantCode(t, err, model.Conflict)
	// The refused report, which lists it as gone, has changed nothing.
	fixture.WantStatus(t, server, instance.ID, model.Running)
}

// The answer to a heartbeat has the sequence number of the newest report that the server has applied, so that the agent
// can tell whether to report again. A registration resets that number.
func TestHeartbeat_TellsWhichReportWasApplied(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, firstRegistration("n1"))
	fixture.Equal(t, "before any report", 0, node.sendHeartbeat(t).ReportSequence)

	older, newer := node.nextReport(), node.nextReport() // with rising sequence numbers
	node.send(t, newer)
	node.send(t, older)
	fixture.Equal(t, "after two reports in the wrong order", newer.Sequence, node.sendHeartbeat(t).ReportSequence)

	again := firstRegistration("n1")
	again.UID = &node.UID
	_, err := server.NodeSync.RegisterNode(fixture.Ctx, again)
	fixture.NoError(t, err)
	fixture.Equal(t, "after another registration", 0, node.sendHeartbeat(t).ReportSequence)
}

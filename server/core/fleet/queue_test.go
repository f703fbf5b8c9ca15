package fleet_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/core/fixture"
)

func queuedJob() model.LaunchInstanceInput {
	return model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true, Queue: true}
}

func wantSeverity(t *testing.T, server *fixture.Server, id model.InstanceID, want model.Severity) {
	t.Helper()
	instance := &model.Change{Kind: model.KindInstance, Instance: server.View().Instance(id)}
	fixture.Equal(t, "severity of "+string(id), want, fixture.QueryRating(fixture.Ctx, server.Insight, instance).Severity)
}

func exited(id model.InstanceID) instanceReport {
	return instanceReport{ID: id, Status: model.Stopped, ReasonCode: model.BecauseExited, ExitCode: new(0)}
}

// Jobs that wait for other jobs are no problem. If no node can take them any more, all of them together are one.
func TestQueue_IsAProblemOnlyIfItCannotMove(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: nanoMB, Features: model.Features()})
		launchRunningInstance(t, node, queuedJob())
		var last model.InstanceID
		for range 8 {
			last = server.Launch(t, queuedJob()).ID
		}
		sleepWithHeartbeats(t, node, 10*time.Minute)
		wantSeverity(t, server, last, model.SeverityBusy)
		fixture.Equal(t, "problems behind a running job", 0, server.CountProblems())

		fixture.NoError(t, fixture.ErrOf3(server.Fleet.CordonNode(fixture.Ctx, "n1", "")))
		sleepWithHeartbeats(t, node, 20*time.Second)
		wantSeverity(t, server, last, model.SeverityWarning)
		server.WantCauses(problemcode.QueueBlocked)

		fixture.NoError(t, fixture.ErrOf3(server.Fleet.UncordonNode(fixture.Ctx, "n1")))
		sleepWithHeartbeats(t, node, 20*time.Second)
		wantSeverity(t, server, last, model.SeverityBusy)
		fixture.Equal(t, "problems after the repair", 0, server.CountProblems())
		wantConsistentChangeLog(t, server)
	})
}

// An instance that stays is not going to make room, so a job behind it is no part of a moving queue.
func TestQueue_DoesNotMoveBehindAnOrdinaryInstance(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: nanoMB, Features: model.Features()})
	launchRunningInstance(t, node, fixture.Launch(model.Nano))

	job := server.Launch(t, queuedJob())

	wantSeverity(t, server, job.ID, model.SeverityWarning)
}

func withCache(input model.LaunchInstanceInput) model.LaunchInstanceInput {
	input.Volumes = []model.VolumeMount{{Name: "cache", Path: "/cache"}}
	return input
}

// A launch without `queue` waits for a terminated writer of its volume, also on a node that the writer fills.
func TestLaunch_WaitsForATerminatedWriter(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", MemoryMB: nanoMB, Features: model.Features()})
	first := launchRunningInstance(t, node, withCache(fixture.Launch(model.Nano)))
	fixture.NoError(t, fixture.ErrOf3(server.Fleet.TerminateInstance(fixture.Ctx, first.ID)))

	elsewhere := withCache(fixture.Launch(model.Nano))
	elsewhere.NodeSelector = model.Map{"zone": "none"}
	fixture.WantCode(t, fixture.ErrOf3(server.Fleet.LaunchInstance(fixture.Ctx, elsewhere)), model.NoCapacity)
	next := server.Launch(t, withCache(fixture.Launch(model.Nano)))
	fixture.WantStatus(t, server, next.ID, model.Pending)
	wantSeverity(t, server, next.ID, model.SeverityBusy)

	node.reportNoInstances(t)
	fixture.WantStatus(t, server, next.ID, model.Provisioning)
}

// A queued job waits while another job writes to its volume, unless its launch allows both to write.
func TestQueue_JobsTakeTurnsAtAVolume(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name       string
		change     func(*model.LaunchInstanceInput)
		wantStatus model.InstanceStatus
	}{
		{"a writer", func(*model.LaunchInstanceInput) {}, model.Pending},
		{"a reader", func(in *model.LaunchInstanceInput) { in.Volumes[0].ReadOnly = true }, model.Provisioning},
		{"a shared volume", func(in *model.LaunchInstanceInput) { in.Volumes[0].Shared = true }, model.Provisioning},
		{
			"an acknowledged risk",
			func(in *model.LaunchInstanceInput) { in.Acknowledge = []string{"VOLUME_SHARED:cache"} },
			model.Provisioning,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			server := fixture.Open(t, fixture.Setup{})
			node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
			launchRunningInstance(t, node, withCache(queuedJob()))
			input := withCache(queuedJob())
			test.change(&input)

			fixture.WantStatus(t, server, server.Launch(t, input).ID, test.wantStatus)
		})
	}
}

// The jobs on one volume run one after another, in the order of their launches. One without `queue` is still a risk.
func TestQueue_GivesAVolumeToOneJobAtATime(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	first := launchRunningInstance(t, node, withCache(queuedJob()))
	second, third := server.Launch(t, withCache(queuedJob())), server.Launch(t, withCache(queuedJob()))
	fixture.WantText(t, fixture.ErrOf3(server.Fleet.LaunchInstance(fixture.Ctx, withCache(ephemeralLaunch()))),
		"VOLUME_SHARED:cache")

	node.sendReport(t, exited(first.ID))

	fixture.WantStatus(t, server, second.ID, model.Provisioning)
	fixture.WantStatus(t, server, third.ID, model.Pending)
	wantSeverity(t, server, third.ID, model.SeverityBusy)
}

// A node whose launches fail gets none. When that condition has expired, it gets one at a time until one has started.
func TestQueue_SparesANodeWhoseLaunchesFail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
		sendConditions := func(conditions ...model.NodeConditionInput) {
			beat := model.HeartbeatInput{UID: node.UID, Incarnation: node.Incarnation, Conditions: &conditions}
			fixture.NoError(t, fixture.ErrOf(server.Heartbeats.Heartbeat(fixture.Ctx, beat)))
			time.Sleep(2 * time.Second)
		}
		sendConditions(model.NodeConditionInput{Code: model.LaunchesFailing, Message: "it is broken"})
		var jobs []model.InstanceID
		for range 4 {
			jobs = append(jobs, server.Launch(t, queuedJob()).ID)
		}
		fixture.WantStatus(t, server, jobs[0], model.Pending)

		sendConditions()
		fixture.WantStatus(t, server, jobs[0], model.Provisioning)
		fixture.WantStatus(t, server, jobs[1], model.Pending)

		node.sendReport(t, instanceReport{ID: jobs[0], Status: model.Failed, ReasonCode: model.BecauseStartFailed})
		fixture.WantStatus(t, server, jobs[1], model.Provisioning)
		fixture.WantStatus(t, server, jobs[2], model.Pending)

		node.sendReport(t, instanceReport{ID: jobs[1], Status: model.Running})
		fixture.WantStatus(t, server, jobs[3], model.Provisioning)
	})
}

// A name that no living instance has means the newest one that has ended.
func TestLatestInstance_FindsAFinishedJob(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	input := ephemeralLaunch()
	input.Name = "build"
	wantFound := func(want model.InstanceID) {
		t.Helper()
		found, err := server.Seen(fixture.Ctx).FindLatestInstance("build")
		fixture.NoError(t, err)
		why, err := server.Insight.Why(fixture.Ctx, "build", false)
		fixture.NoError(t, err)
		fixture.Equal(t, "instance and explanation", []string{string(want), string(want)}, []string{string(found.ID), why.ID})
	}
	older, newer := server.Launch(t, input), server.Launch(t, input)

	node.sendReport(t, instanceReport{ID: older.ID, Status: model.Running}, exited(newer.ID))
	wantFound(older.ID)
	node.sendReport(t, exited(older.ID), exited(newer.ID))
	wantFound(newer.ID)
	node.reportNoInstances(t)
	wantFound(newer.ID)
}

// A node without the feature never gets an instance with a caller, whose output would only reach the log there.
func TestAttach_NeedsAnEphemeralInstanceAndAnAbleNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "old", Features: model.Features()})
	input := fixture.Launch(model.Nano)
	input.Attach = true
	fixture.WantField(t, fixture.ErrOf3(server.Fleet.LaunchInstance(fixture.Ctx, input)), "attach")

	input.Ephemeral = true
	reasons := fixture.CapacityReasons(t, fixture.ErrOf3(server.Fleet.LaunchInstance(fixture.Ctx, input)))
	fixture.Equal(t, "reason", "its agent lacks the feature attach: upgrade muster on the node", reasons["old"])
}

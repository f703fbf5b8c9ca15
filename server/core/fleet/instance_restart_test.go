package fleet_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An instance that has ended starts again if it has rebooted, or if its restart policy says so. Only then does it keep
// its memory during the pause before that start.
func TestRestartPolicy_DecidesWhetherAnEndedInstanceStartsAgain(t *testing.T) {
	t.Parallel()
	crash := instanceReport{Status: model.Failed, ReasonCode: model.BecauseExited}
	reboot := instanceReport{Status: model.Failed, ReasonCode: model.BecauseRebooted}
	poweroff := instanceReport{Status: model.Stopped, ReasonCode: model.BecauseExited}
	tests := []struct {
		name           string
		policy         model.RestartWhen
		end            instanceReport
		wantReservedMB int                  // during the pause
		wantStatus     model.InstanceStatus // after the pause; PROVISIONING means that it starts again
	}{
		{
			name:       "by default, not after a crash",
			end:        crash,
			wantStatus: model.Failed,
		},
		{
			name:           "by default, after a reboot",
			end:            reboot,
			wantReservedMB: nanoMB,
			wantStatus:     model.Provisioning,
		},
		{
			name:           "on failure, after a crash",
			policy:         model.RestartOnFailure,
			end:            crash,
			wantReservedMB: nanoMB,
			wantStatus:     model.Provisioning,
		},
		{
			name:       "on failure, not after a poweroff",
			policy:     model.RestartOnFailure,
			end:        poweroff,
			wantStatus: model.Stopped,
		},
		{
			name:           "always, even after a poweroff",
			policy:         model.RestartAlways,
			end:            poweroff,
			wantReservedMB: nanoMB,
			wantStatus:     model.Provisioning,
		},
	}
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		for number, test := range tests {
			node := joinNode(t, server, nodeSpec{ID: fmt.Sprint("n", number), Features: model.Features()})
			input := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Restart: test.policy}
			id := launchRunningInstance(t, node, input).ID

			test.end.ID = id
			node.sendReport(t, test.end)
			node.sendReport(t, test.end) // a repeated report must not cancel the restart
			fixture.Equal(t, test.name+": reserved memory", test.wantReservedMB, server.Fleet.Allocated(node.Node).MemoryMB)

			sleepWithHeartbeats(t, node, 3*time.Second) // the first pause lasts a second
			fixture.Equal(t, test.name+": status after the pause", test.wantStatus, server.View().Instance(id).Status)
		}
	})
}

// A crashed instance waits a moment for its restart. Whatever stops it in that pause cancels the restart, and releases
// its memory.
func TestRestartPolicy_APlannedRestartCanBeCancelled(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		cancel func(t *testing.T, server *fixture.Server, node *fakeNode, id model.InstanceID)
	}{
		{
			name: "the instance is stopped",
			cancel: func(t *testing.T, server *fixture.Server, _ *fakeNode, id model.InstanceID) {
				_, _, err := server.Fleet.StopInstance(fixture.Ctx, id)
				fixture.NoError(t, err)
			},
		},
		{
			name: "its policy becomes NEVER",
			cancel: func(t *testing.T, server *fixture.Server, _ *fakeNode, id model.InstanceID) {
				input := model.UpdateInstanceInput{ID: id, Restart: model.RestartNever}
				_, _, err := server.Fleet.UpdateInstance(fixture.Ctx, input)
				fixture.NoError(t, err)
			},
		},
		{
			name: "its node loses its disk",
			cancel: func(t *testing.T, _ *fixture.Server, node *fakeNode, _ model.InstanceID) {
				node.reportNoInstances(t) // the instance has vanished with the disk
			},
		},
		{
			name: "its node is drained at once",
			cancel: func(t *testing.T, server *fixture.Server, node *fakeNode, _ model.InstanceID) {
				input := model.DrainNodeInput{ID: string(node.ID), Deadline: new(0 * time.Second)}
				_, _, err := server.Fleet.DrainNode(fixture.Ctx, input)
				fixture.NoError(t, err)
			},
		},
	}
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		for number, test := range tests {
			node := joinNode(t, server, nodeSpec{ID: fmt.Sprint("n", number), Features: model.Features()})
			input := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Restart: model.RestartAlways}
			id := launchRunningInstance(t, node, input).ID
			crash := instanceReport{ID: id, Status: model.Failed, ReasonCode: model.BecauseExited}
			node.sendReport(t, crash)

			test.cancel(t, server, node, id)
			sleepWithHeartbeats(t, node, 5*time.Second) // the first pause lasts a second
			node.sendReport(t, crash)                   // a repeated report must not plan the restart again

			fixture.Equal(t, test.name+": generation, which a restart would raise", 1, server.View().Instance(id).Generation)
			fixture.Equal(t, test.name+": reserved memory", 0, server.Fleet.Allocated(node.Node).MemoryMB)
		}
	})
}

// The pause before a restart doubles with each reboot in a row, and at the sixth reboot the instance's severity turns
// from BUSY, which is no fault, to CRITICAL. After the instance has run for a minute, the pauses begin anew.
func TestRestartPolicy_ARebootLoopBacksOffAndBecomesCritical(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
		id := launchRunningInstance(t, node, fixture.Launch(model.Nano)).ID

		for _, reboot := range []struct {
			afterRunning time.Duration
			wantPause    time.Duration
			wantSeverity model.Severity
		}{
			{wantPause: 1 * time.Second, wantSeverity: model.SeverityBusy},
			{wantPause: 2 * time.Second, wantSeverity: model.SeverityBusy},
			{wantPause: 4 * time.Second, wantSeverity: model.SeverityBusy},
			{wantPause: 8 * time.Second, wantSeverity: model.SeverityBusy},
			{wantPause: 16 * time.Second, wantSeverity: model.SeverityBusy},
			{wantPause: 32 * time.Second, wantSeverity: model.SeverityCritical},
			{afterRunning: time.Minute + time.Second, wantPause: 1 * time.Second, wantSeverity: model.SeverityBusy},
		} {
			sleepWithHeartbeats(t, node, reboot.afterRunning)
			node.sendReport(t, instanceReport{ID: id, Status: model.Failed, ReasonCode: model.BecauseRebooted})

			fixture.Equal(t, "pause", reboot.wantPause, time.Until(*server.View().Instance(id).RestartAt))
			fixture.Equal(t, "severity", reboot.wantSeverity, severityOf(t, server, string(id)))

			sleepWithHeartbeats(t, node, reboot.wantPause+2*time.Second) // the server restarts the instance
			node.sendReport(t, instanceReport{ID: id, Status: model.Running})
		}
	})
}

// A minute of running resets the pauses after a reboot, but not after a crash. So an instance that crashes every minute
// also waits longer each time.
func TestRestartPolicy_ASlowCrashLoopBacksOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
		input := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Restart: model.RestartOnFailure}
		id := launchRunningInstance(t, node, input).ID

		for _, wantPause := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
			sleepWithHeartbeats(t, node, time.Minute+2*time.Second)
			node.sendReport(t, instanceReport{ID: id, Status: model.Failed, ReasonCode: model.BecauseExited})

			fixture.Equal(t, "pause", wantPause, time.Until(*server.View().Instance(id).RestartAt))

			sleepWithHeartbeats(t, node, wantPause+2*time.Second) // the server restarts the instance
			node.sendReport(t, instanceReport{ID: id, Status: model.Running})
		}
	})
}

// From its second crash, an instance is CRITICAL also while it runs, until it has outlasted its usual run by a margin.
func TestCrashLoop_IsCriticalUntilTheInstanceSettles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
		input := fixture.Launch(model.Nano)
		input.Restart = model.RestartOnFailure
		id := launchRunningInstance(t, node, input).ID
		board := fixture.NewBoard(t, server, model.HealthFilter{})
		crashAndRestart := func() {
			sleepWithHeartbeats(t, node, 12*time.Second)
			node.sendReport(t, instanceReport{ID: id, Status: model.Failed, ReasonCode: model.BecauseExited})
			sleepWithHeartbeats(t, node, 4*time.Second)
			node.sendReport(t, instanceReport{ID: id, Status: model.Running})
		}

		crashAndRestart()
		wantSeverity(t, server, id, model.SeverityOK)

		crashAndRestart()
		sleepWithHeartbeats(t, node, 40*time.Second)
		wantSeverity(t, server, id, model.SeverityCritical)
		board.WantAgreement()
		why := server.Insight.WhyInstance(fixture.Ctx, server.View().Instance(id))
		fixture.Equal(t, "summary", "instance i-1 is RUNNING on n1, and keeps crashing", why.Summary)

		sleepWithHeartbeats(t, node, 20*time.Second)
		wantSeverity(t, server, id, model.SeverityOK)
		board.WantAgreement()
		fixture.Equal(t, "problems", 0, server.CountProblems())
	})
}

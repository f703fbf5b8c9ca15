package agent_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// When the server notifies it of a new instance, the agent launches the instance at once, as specified, and reports it.
func TestAgent_LaunchesOnANudge(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		a := w.start()
		id := w.cloud.launch()
		began := time.Now()
		if status := a.nudge(id, 2, 1); status != 202 {
			t.Errorf("the nudge was answered with %d", status)
		}
		w.want(id, model.Running)
		if time.Since(began) != 0 {
			t.Errorf("it took %s", time.Since(began))
		}
		want := driver.Spec{
			Machine: "k3f9-i-1-1", Disk: "k3f9-i-1", Instance: "i-1", Generation: 1, Epoch: "e1", Hostname: "name-i-1",
			Image: "minimal", Env: map[string]string{"PASSWORD": secret}, CPUPercent: 25, MemoryMB: 128,
			Addr: "10.213.7.3/24", Gateway: "10.213.7.1",
		}
		m := w.machine("k3f9-i-1-1")
		if diff := cmp.Diff(want, m.Spec); diff != "" {
			t.Error(diff)
		}
		seen := model.InstanceReportInput{
			Machine: "k3f9-i-1-1", Epoch: "e1", ID: "i-1", Name: "name-i-1",
			Generation: 1, Status: model.Running, PID: &m.PID,
			Addr: "10.213.7.3", CPULimit: 25, MemLimitMB: 128, BaseImage: "minimal",
		}
		if diff := cmp.Diff(seen, w.cloud.seen(id)); diff != "" {
			t.Error(diff)
		}
	})
}

// If the notification of a new instance is lost, the agent launches the instance after its next heartbeat.
func TestAgent_HealsALostNudgeByABeat(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.start()
		id := w.cloud.launch()
		w.want(id, model.Provisioning)
		pass(10 * time.Second)
		w.want(id, model.Running)
	})
}

// Instances whose launch is in progress or queued are all reported as provisioning, in the report of their revision.
func TestAgent_ReportsProvisioningWhileItLaunches(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.host.OnLaunch(func(ctx context.Context, _ driver.Spec) error { pause(ctx, time.Minute); return nil })
		a := w.start()
		ids := []model.InstanceID{}
		for range 6 { // more than are launched at once
			ids = append(ids, w.cloud.launch())
		}
		a.nudge(ids[5], 7, 1)
		report, _ := w.cloud.report()
		if len(report.Instances) != 6 || report.AppliedRevision != 7 {
			t.Errorf("of 6 instances %d are in the report that has applied %d", len(report.Instances), report.AppliedRevision)
		}
		for _, r := range report.Instances {
			if r.Status != model.Provisioning {
				t.Errorf("%s is reported as %s", r.Machine, r.Status)
			}
		}
		pass(3 * time.Minute)
		for _, id := range ids {
			w.want(id, model.Running)
		}
	})
}

// slowToList is a driver that lists a machine only a minute after its launch has begun.
type slowToList struct{ driver.Driver }

func (d slowToList) Launch(ctx context.Context, spec driver.Spec) (driver.Status, error) {
	pause(ctx, time.Minute)
	return d.Driver.Launch(ctx, spec)
}

// The server gives the address and the volumes of a terminated instance to the next one.
func TestAgent_ConfirmsATerminationOnlyAfterTheLaunchInProgress(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.wrap = func(d driver.Driver) driver.Driver { return slowToList{d} }
		a := w.start()
		id := w.cloud.launch()
		a.nudgeNow(w, id)
		pass(time.Second)

		w.cloud.terminate(id)
		pass(30 * time.Second)

		w.want(id, model.Terminating)
		pass(time.Minute)
		w.want(id, model.Terminated)
		if left := w.host.Machines(); len(left) > 0 {
			t.Errorf("the node still has %v", left)
		}
	})
}

// An instance that is restarted and stopped during its first launch stays STOPPING until that launch is over.
func TestAgent_ConfirmsAStopOnlyAfterTheLaunchOfAnEarlierGeneration(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.wrap = func(d driver.Driver) driver.Driver { return slowToList{d} }
		w.start()
		id := w.cloud.launch()
		pass(20 * time.Second)

		w.cloud.restart(id)
		w.cloud.stop(id)
		pass(20 * time.Second)

		w.want(id, model.Stopping)
		pass(time.Minute)
		w.want(id, model.Stopped)
	})
}

// An instance that is stopped or terminated while it waits behind other launches is never launched.
func TestAgent_DropsAQueuedLaunchThatIsNoLongerWanted(t *testing.T) {
	for name, end := range map[string]func(*cloud, model.InstanceID) bool{
		"stopped":    (*cloud).stop,
		"terminated": (*cloud).terminate,
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world) {
				w.host.OnLaunch(func(ctx context.Context, _ driver.Spec) error { pause(ctx, time.Minute); return nil })
				w.start()
				for range 4 { // as many as are launched at once
					w.cloud.launch()
				}
				pass(15 * time.Second)
				queued := w.cloud.launch()
				pass(15 * time.Second)

				end(w.cloud, queued)
				pass(5 * time.Minute)

				if launches := w.host.Launches("k3f9-i-5-1"); launches != 0 {
					t.Errorf("the instance was launched %d times after it was %s", launches, name)
				}
			})
		})
	}
}

// Twenty slow launches run four at a time and don't delay the heartbeats.
func TestAgent_LaunchesAFewAtOnceAndBeatsMeanwhile(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		var now, most atomic.Int64
		w.host.OnLaunch(func(ctx context.Context, _ driver.Spec) error {
			most.Store(max(most.Load(), now.Add(1)))
			defer now.Add(-1)
			pause(ctx, time.Minute)
			return nil
		})
		a := w.start()
		for range 20 {
			w.cloud.launch()
		}
		a.nudge("i-20", 21, 1)
		pass(5*time.Minute + time.Second)
		if most.Load() != 4 || now.Load() != 0 {
			t.Errorf("%d launches ran at once and %d still do", most.Load(), now.Load())
		}
		if n := len(w.cloud.times("Heartbeat")); n < 30 || n > 34 {
			t.Errorf("%d beats in five minutes of launching", n)
		}
	})
}

// A failed launch is reported with its reason and isn't retried, even by a restarted agent, until a user starts the
// instance.
func TestAgent_ReportsALaunchThatFailed(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.host.OnLaunch(func(context.Context, driver.Spec) error { return errors.New("the host lacks a tool") })
		a := w.start()
		id := w.cloud.launch()
		pass(time.Hour)
		w.want(id, model.Failed)
		if seen := w.cloud.seen(id); seen.Reason != "the host lacks a tool" {
			t.Errorf("it was reported as %+v", seen)
		}
		w.host.OnLaunch(nil)
		a.stop()
		a = w.start()
		pass(time.Hour)
		w.want(id, model.Failed) // what failed is not tried again
		w.cloud.start(id)
		a.nudge(id, 3, 2)
		w.want(id, model.Running)
		if n := w.host.Launches("k3f9-i-1-2"); n != 1 {
			t.Errorf("the second generation was launched %d times", n)
		}
	})
}

// If the host lacks an instance's image, the instance fails and the report lists the images that the host does have.
func TestAgent_ReportsAnImageThatIsNotThere(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.start()
		w.host.SetImages("other")
		id := w.cloud.launch()
		pass(15 * time.Second)
		w.want(id, model.Failed)
		if newest, _ := w.cloud.report(); !slices.Equal(newest.Images, []string{"other"}) {
			t.Errorf("the images were reported as %v", newest.Images)
		}
	})
}

type mute struct{ driver.Driver }

func (mute) Watch(ctx context.Context) <-chan string {
	out := make(chan string)
	context.AfterFunc(ctx, func() { close(out) })
	return out
}

// If a machine is removed from the host and the driver sends no event, the agent notices and launches it again.
func TestAgent_LaunchesWhatVanishedAgain(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.wrap = func(d driver.Driver) driver.Driver { return mute{d} }
		w.start()
		id := w.cloud.launch()
		pass(15 * time.Second)
		if err := drivertest.NewFake(w.host).Remove(t.Context(), "k3f9-i-1-1"); err != nil {
			t.Fatal(err)
		}
		pass(time.Minute)
		w.want(id, model.Running)
		if n := w.host.Launches("k3f9-i-1-1"); n != 2 {
			t.Errorf("it was launched %d times", n)
		}
	})
}

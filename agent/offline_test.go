package agent_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/protocol/removal"
	"github.com/muster-cloud/muster/model"
)

// bootAlone restarts the host while the server is away.
func (w *world) bootAlone(a *running) *running {
	a.stop()
	w.host.Restart()
	w.boot += "+"
	w.cloud.with(func() { w.cloud.fail = unavailable("") })
	return w.start()
}

// launchOffline launches an instance that may start without the server, and lets agents do that.
func (w *world) launchOffline() model.InstanceID {
	w.change = func(o *agent.Options) { o.StartOfflineAfter = 30 * time.Second }
	id := w.cloud.launch()
	w.cloud.with(func() { w.cloud.instances[id].StartsOffline = true })
	return id
}

func (w *world) wantRunning(ids ...model.InstanceID) {
	w.t.Helper()
	all, err := drivertest.NewFake(w.host).List(w.t.Context())
	var got []model.InstanceID
	for _, m := range all {
		if m.State == driver.Running {
			got = append(got, model.InstanceID(m.Spec.Instance))
		}
	}
	if err != nil || !slices.Equal(got, ids) {
		w.t.Errorf("%v run, want %v: %v", got, ids, err)
	}
}

// About 30 seconds after a boot without the server, the agent starts the running instances that may start offline, and
// when the server returns it applies the changes without restarting the rest.
func TestOffline_StartsWhatRan(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		routes := &router{}
		w.router = routes
		web, replaced, stopped, exclusive := w.launchOffline(), w.launchOffline(), w.launchOffline(), w.cloud.launch()
		w.cloud.service(web, model.WantRunning)
		a := w.start()
		pass(15 * time.Second)
		w.cloud.stop(stopped)
		pass(15 * time.Second)
		for range 2 {
			routed := len(routes.since(0))
			a = w.bootAlone(a)
			pass(time.Second)
			if len(routes.since(routed)) == 0 {
				t.Error("the routes to other nodes wait for the server")
			}
			pass(28 * time.Second)
			w.wantRunning()
			pass(5 * time.Second)
			w.wantRunning(web, replaced)
			all, err := drivertest.NewFake(w.host).ListProcesses(t.Context())
			if len(all) != 1 || all[0].State != driver.Running || len(routes.since(routed)) == 0 {
				t.Errorf("processes %+v, routes %q: %v", all, routes.since(routed), err)
			}
		}
		pid := w.machine("k3f9-i-1-1").PID
		w.cloud.terminate(replaced)
		w.cloud.with(func() { w.cloud.fail = nil })
		pass(time.Minute)
		w.wantRunning(web, exclusive)
		if w.machine("k3f9-i-1-1").PID != pid {
			t.Error("the first contact has restarted an instance")
		}
	})
}

// A node that has learned of its removal from the cluster starts no instance when it boots without the server.
func TestOffline_ARemovedNodeStartsNothing(t *testing.T) {
	play(t, func(_ *testing.T, w *world) {
		w.launchOffline()
		a := w.start()
		pass(15 * time.Second)
		w.cloud.with(func() { w.cloud.fail = func(string) error { return removal.Errorf(model.Forbidden, "removed") } })
		<-a.ended
		a.err = nil
		w.bootAlone(a)
		pass(time.Minute)
		w.wantRunning()
	})
}

// With offline starts turned off, a boot without the server starts nothing and deletes the private file offline.json.
func TestOffline_CanBeTurnedOff(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.launchOffline()
		a := w.start()
		pass(15 * time.Second)
		file := filepath.Join(w.dir, "offline.json")
		if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
			t.Fatalf("the file is %v: %v", info, err)
		}
		w.change = nil
		w.bootAlone(a)
		pass(time.Minute)
		w.wantRunning()
		if _, err := os.Stat(file); err == nil {
			t.Error("the variables are still stored")
		}
	})
}

// movingVolume is a server that knows the volumes kept and moved.
type movingVolume struct {
	*cloud
	moved atomic.Bool
}

func (c *movingVolume) Assignments(ctx context.Context, uid model.NodeUID, n int64) (*model.Assignments, error) {
	a, err := c.cloud.Assignments(ctx, uid, n)
	if err == nil {
		a.Volumes = []*model.VolumeAssignment{{Name: "kept", ID: "vol-1"}, {Name: "moved", ID: "vol-2", Superseded: c.moved.Load()}}
		for k, o := range a.Volumes {
			a.Instances[k].Volumes = []model.VolumeMount{{Name: o.Name, Path: "/data"}}
		}
	}
	return a, err
}

// A boot without the server doesn't start an instance whose volume has moved to another node.
func TestOffline_LeavesAMovedVolumeAlone(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		server := &movingVolume{cloud: w.cloud}
		w.registry = server
		kept, moved := w.launchOffline(), w.launchOffline()
		a := w.start()
		pass(15 * time.Second)
		server.moved.Store(true)
		w.cloud.service(kept, model.WantRunning) // a new revision
		pass(15 * time.Second)
		w.wantRunning(kept, moved)
		w.bootAlone(a)
		pass(time.Minute)
		w.wantRunning(kept)
	})
}

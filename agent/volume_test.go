package agent_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// launchWith launches an instance that has more than the usual.
func (c *cloud) launchWith(change func(*model.Assignment)) model.InstanceID {
	id := c.launch()
	c.with(func() { change(&c.instances[id].Assignment) })
	return id
}

// told is what the last beat told of what is used.
func (c *cloud) told() (u *model.UsageInput) {
	c.with(func() { u = c.beat.Usage })
	return u
}

func withVolume(a *model.Assignment) {
	a.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
}

// volumes are those on the host.
func (w *world) volumes() []string {
	w.t.Helper()
	names, err := drivertest.NewFake(w.host).Volumes(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	return names
}

// The agent reports a volume with its instance, and deletes it on the server's order only once no machine uses it.
func TestAgent_ReportsAndRemovesVolumes(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.host.AllowHostPath("/srv/shared")
		w.start()
		if in := w.cloud.registered[0]; len(in.Volumes) != 0 || in.Volumes == nil || !slices.Equal(in.HostPaths, []string{"/srv/shared"}) {
			t.Errorf("registered with the volumes %v and the host paths %v", in.Volumes, in.HostPaths)
		}
		id := w.cloud.launchWith(withVolume)
		pass(10 * time.Second)
		w.want(id, model.Running)
		if seen := w.cloud.seen(id); len(seen.Volumes) != 1 || seen.Volumes[0].Name != "data" {
			t.Errorf("reported with %+v", seen.Volumes)
		}
		if r, _ := w.cloud.report(); !slices.Equal(r.Volumes, []string{"data"}) {
			t.Errorf("reported are the volumes %v", r.Volumes)
		}
		w.cloud.with(func() { w.cloud.doomed = []string{"data"} })
		w.cloud.restart(id) // what has it fetch
		pass(20 * time.Second)
		if got := w.volumes(); !slices.Equal(got, []string{"data"}) {
			t.Errorf("while a machine uses it there is %v", got)
		}
		w.cloud.terminate(id)
		pass(30 * time.Second) // told, removed, and tried again
		if got := w.volumes(); len(got) > 0 {
			t.Errorf("after the removal there is %v", got)
		}
		if r, _ := w.cloud.report(); len(r.Volumes) > 0 || r.Volumes == nil {
			t.Errorf("reported are the volumes %v", r.Volumes)
		}
	})
}

// minimalDriver is a driver without any optional ability.
type minimalDriver struct{ driver.Driver }

// If the driver doesn't support an instance's volume or disk limit, the instance fails with that reason.
func TestAgent_LeavesNothingOutThatItCannotDo(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.wrap = func(d driver.Driver) driver.Driver { return minimalDriver{d} }
		w.start()
		limited := func(a *model.Assignment) { a.DiskLimitMB = 64 }
		for words, change := range map[string]func(*model.Assignment){"does not support volumes": withVolume, "cannot limit disks": limited} {
			id := w.cloud.launchWith(change)
			pass(10 * time.Second)
			w.want(id, model.Failed)
			if reason := w.cloud.seen(id).Reason; !strings.Contains(reason, words) {
				t.Errorf("failed because %q, want %q", reason, words)
			}
		}
	})
}

// An instance with a bind mount that the node doesn't allow fails, and the reason names the path.
func TestAgent_AHostPathThatIsNotAllowedIsAReason(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.start()
		id := w.cloud.launchWith(func(a *model.Assignment) { a.Volumes = []model.VolumeMount{{HostPath: "/etc", Path: "/etc"}} })
		pass(10 * time.Second)
		w.want(id, model.Failed)
		if reason := w.cloud.seen(id).Reason; !strings.Contains(reason, "/etc") {
			t.Errorf("failed because %q", reason)
		}
	})
}

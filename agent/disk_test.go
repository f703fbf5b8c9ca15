package agent_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// disks is a driver that measures and takes its time for it.
type disks struct {
	*drivertest.Fake
	takes time.Duration
	times *[]time.Time
}

func (d disks) DiskLimits(context.Context) error { return nil }

func (d disks) DiskUsage(ctx context.Context, _ string) (int64, error) {
	*d.times = append(*d.times, time.Now())
	if len(*d.times) == 2 {
		return 0, errors.New("a defect")
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(d.takes):
		return 300<<20 + int64(len(*d.times)), nil
	}
}

// The agent measures a disk less often the longer that takes, and keeps the last size if a measurement fails.
func TestAgent_MeasuresDisksNowAndThen(t *testing.T) {
	for name, c := range map[string]struct {
		takes time.Duration
		most  int // measurements within an hour
	}{
		"a small disk": {time.Millisecond, 36},
		"a large disk": {time.Minute, 4},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, func(t *testing.T, w *world) {
				var times []time.Time
				w.wrap = func(driver.Driver) driver.Driver { return disks{drivertest.NewFake(w.host), c.takes, &times} }
				w.start()
				if !w.cloud.registered[0].DiskLimits {
					t.Error("it did not say that it can limit disks")
				}
				id := w.cloud.launch()
				pass(10 * time.Second)
				w.want(id, model.Running)
				pass(2 * time.Minute)
				u := w.cloud.told()
				if u == nil || len(u.Machines) != 1 || u.Machines[0].DiskMB == nil || *u.Machines[0].DiskMB != 301 || u.Machines[0].DiskAt == nil {
					t.Fatalf("told %+v", u)
				}
				pass(time.Hour)
				if n := len(times); n < 2 || n > c.most {
					t.Errorf("measured %d times, want 2 to %d", n, c.most)
				}
				if u := w.cloud.told(); len(u.Machines) != 1 || u.Machines[0].DiskMB == nil {
					t.Errorf("after a measurement that failed it told %+v", u)
				}
			})
		})
	}
}

// sized is a driver whose disks and volumes all have one size, which the test sets.
type sized struct {
	*drivertest.Fake
	driver.VolumeFiles
	dir   string
	bytes atomic.Int64
}

func (d *sized) DiskLimits(context.Context) error { return nil }
func (d *sized) VolumesDir() (string, error)      { return d.dir, nil }

func (d *sized) DiskUsage(context.Context, string) (int64, error) {
	time.Sleep(time.Millisecond)
	return d.bytes.Load(), nil
}

func (d *sized) VolumeUsage(ctx context.Context, name string) (int64, error) {
	return d.DiskUsage(ctx, name)
}

func (w *world) startSized() *sized {
	d := &sized{Fake: drivertest.NewFake(w.host), dir: w.t.TempDir()}
	w.wrap = func(driver.Driver) driver.Driver { return d }
	w.start()
	return d
}

// disksOfSize counts the disks that have this size in the last heartbeat.
func (c *cloud) disksOfSize(mb int) (n int) {
	for _, m := range c.told().Machines {
		if m.DiskMB != nil && *m.DiskMB == mb {
			n++
		}
	}
	return n
}

// If a new disk and a new volume grow after their first measurement, their sizes are reported within 35 seconds.
func TestAgent_MeasuresNewDisksAndVolumesAgainSoon(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		d := w.startSized()
		if err := os.Mkdir(filepath.Join(d.dir, "data"), 0o755); err != nil {
			t.Fatal(err)
		}
		w.cloud.launchWith(withVolume)
		for _, mb := range []int{0, 20} {
			d.bytes.Store(int64(mb) << 20)
			pass(35 * time.Second)
			if w.cloud.disksOfSize(mb) != 1 {
				t.Errorf("the disk is not reported with %d MiB", mb)
			}
			r, _ := w.cloud.report()
			if v := r.VolumeDirectories; len(v) != 1 || v[0].Size == nil || *v[0].Size != d.bytes.Load() {
				t.Errorf("the volume is not reported with %d MiB: %+v", mb, v)
			}
		}
	})
}

// On a node with 80 instances, the size of every disk is reported within five minutes.
func TestAgent_MeasuresEveryDiskOfAFullNode(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		const instances = 80
		w.startSized().bytes.Store(1 << 20)
		for range instances {
			w.cloud.launch()
		}
		pass(5 * time.Minute)
		if n := w.cloud.disksOfSize(1); n != instances {
			t.Errorf("%d of %d disks are measured", n, instances)
		}
	})
}

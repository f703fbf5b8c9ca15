package agent_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// crowded is a driver whose disk one machine has filled.
type crowded struct {
	*drivertest.Fake
	largest string
}

func (crowded) DiskLimits(context.Context) error { return nil }

func (crowded) FailedUnits(context.Context) []model.NodeConditionInput { return nil }

func (crowded) Problems(context.Context) []model.NodeConditionInput {
	return []model.NodeConditionInput{{Code: model.DiskFull, Message: "the disk is full"}}
}

func (d crowded) DiskUsage(_ context.Context, machine string) (int64, error) {
	if machine == d.largest {
		return 400 << 20, nil
	}
	return 2 << 20, nil
}

// endless is a crowded driver that cannot count all files in time.
type endless struct{ crowded }

func (endless) DiskUsage(ctx context.Context, _ string) (int64, error) {
	<-ctx.Done()
	return 30 << 20, ctx.Err()
}

// If a measurement of the full disk doesn't finish, the node's condition gives the size as "at least".
func TestDiskReserve_APartialSizeSaysSo(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	play(t, func(t *testing.T, w *world) {
		smalldisk.Mount(t, w.dir, 100)
		if err := os.Mkdir(w.dir+"/disks", 0o700); err != nil {
			t.Fatal(err)
		}
		w.cloud.launch()
		w.change = func(o *agent.Options) { o.Driver = endless{crowded{Fake: drivertest.NewFake(w.host)}} }
		w.start()
		pass(5 * time.Second)
		smalldisk.Fill(t, w.dir+"/disks/log")
		pass(time.Minute)
		if got := w.conditions()[0].Message; !strings.Contains(got, "takes at least 30 MiB") {
			t.Errorf("the condition says: %s", got)
		}
	})
}

// When the disk is full, the node's condition names the largest app, and after a reboot the other app starts first and
// has space to write.
func TestDiskReserve_TheLargestAppIsNamedAndBootsLast(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	play(t, func(t *testing.T, w *world) {
		smalldisk.Mount(t, w.dir, 500)
		if err := os.Mkdir(w.dir+"/disks", 0o700); err != nil {
			t.Fatal(err)
		}
		web, hog := w.cloud.launch(), w.cloud.launch()
		i := w.cloud.instances[hog]
		i.Project, i.App = "shop", "hog"
		w.change = func(o *agent.Options) { o.Driver = crowded{drivertest.NewFake(w.host), i.Machine} }
		a := w.start()
		pass(5 * time.Second)
		smalldisk.Fill(t, w.dir+"/disks/log")
		pass(40 * time.Second)
		if got := w.conditions()[0].Message; !strings.HasPrefix(got, "app shop/hog takes 400 MiB, and the disk") {
			t.Errorf("the condition says: %s", got)
		}

		a.stop()
		w.host.Restart()
		w.boot += "+"
		smalldisk.Fill(t, w.dir+"/disks/log")
		w.start()
		pass(5 * time.Second)
		w.wantRunning(web)
		if err := os.WriteFile(w.dir+"/disks/other", make([]byte, 1<<20), 0o600); err != nil {
			t.Errorf("the other app has no room: %v", err)
		}
		pass(10 * time.Second)
		w.wantRunning(web, hog)
	})
}

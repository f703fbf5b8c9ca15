package registry_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Judging makes the committer copy the tables that a request changes, which the frequent requests must not pay for.
func TestJudges_SkipRegistrationsAndPlainLaunches(t *testing.T) {
	w := fixture.Open(t, fixture.Setup{})
	w.NewChecker = func(model.ExternalChecks) model.ExternalChecker { panic("no service has a check") }
	w.Join(t, "n1", 4, 4096)
	var judged atomic.Int64
	w.SetJudges(func(base.Comparison) []base.Finding {
		judged.Add(1)
		return nil
	})

	instance := w.Launch(t, fixture.Launch(model.Nano))
	for _, in := range []model.RegisterServiceInput{
		{Name: "external", Address: "192.0.2.1", Port: 80},
		{Name: "inside", InstanceID: instance.ID, Port: 80},
	} {
		fixture.NoError(t, fixture.ErrOf3(w.RegisterService(fixture.Ctx, in)))
	}
	fixture.Equal(t, "the judged requests", 0, judged.Load())

	withVolume := fixture.Launch(model.Nano)
	withVolume.Volumes = []model.VolumeMount{{Name: "rows", Path: "/data"}}
	w.Launch(t, withVolume)
	fixture.Equal(t, "the judged requests after a launch with a volume", 1, judged.Load())
}

// BenchmarkJudge has the frequent requests, which must not pay for the judges of risks. 32 callers share the commits.
func BenchmarkJudge(b *testing.B) {
	launch := func(mounts func(n int64) []model.VolumeMount) func(*fixture.Server, int64) error {
		return func(w *fixture.Server, n int64) error {
			in := fixture.Launch(model.Nano)
			in.Volumes = mounts(n)
			return fixture.ErrOf3(w.Fleet.LaunchInstance(fixture.Ctx, in))
		}
	}
	for name, request := range map[string]func(*fixture.Server, int64) error{
		"RegisterService": func(w *fixture.Server, n int64) error {
			in := model.RegisterServiceInput{Name: fmt.Sprint("s", n), Address: "192.0.2.1", Port: int(1024 + n)}
			return fixture.ErrOf3(w.RegisterService(fixture.Ctx, in))
		},
		"Launch": launch(func(int64) []model.VolumeMount { return nil }),
		"LaunchWithItsVolume": launch(func(n int64) []model.VolumeMount {
			return []model.VolumeMount{{Name: fmt.Sprint("v", n), Path: "/data"}}
		}),
	} {
		b.Run(name, func(b *testing.B) {
			w := fixture.Open(b, fixture.Setup{Opts: fixture.BigNetwork()})
			w.NewChecker = func(model.ExternalChecks) model.ExternalChecker { panic("no service has a check") }
			for k := range 50 {
				w.Join(b, fmt.Sprint("n", k), 128, 1<<19)
			}
			var count atomic.Int64
			var wait sync.WaitGroup
			b.ReportAllocs()
			b.ResetTimer()
			began := cpuTime()
			for range 32 {
				wait.Go(func() {
					for n := count.Add(1); n <= int64(b.N); n = count.Add(1) {
						if err := request(w, n); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			wait.Wait()
			b.ReportMetric(float64((cpuTime()-began).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

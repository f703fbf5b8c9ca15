package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// BenchmarkVersion measures the CPU time that every command and supervisor spends on starting.
func BenchmarkVersion(b *testing.B) {
	var used time.Duration
	for b.Loop() {
		version := exec.Command("muster", "--version")
		must(b, version.Run())
		used += version.ProcessState.UserTime() + version.ProcessState.SystemTime()
	}
	b.ReportMetric(used.Seconds()*1000/float64(b.N), "CPU-ms/op")
}

// BenchmarkDeploy deploys a program, which is fetched by http, into an instance that runs, and measures how long it takes
// until a watcher hears that it is RUNNING, and that its check, of 1 s, has found it HEALTHY. Medians are reported.
//
//	go test -run '^$' -bench Deploy -benchtime 20x ./internal/test/e2e
func BenchmarkDeploy(b *testing.B) {
	d := newDeployBench(b)
	var running, healthy []time.Duration
	for n := 0; b.Loop(); n++ {
		begin := time.Now()
		s, err := d.api.DeployService(b.Context(), model.DeployServiceInput{
			InstanceID: &d.instance, Name: fmt.Sprint("web", n), DeployURL: d.url, // with a checksum it would be fetched once
			Port: 8080, Publish: &model.Published{Protocol: model.TCP},
			Checks: []model.Check{{Name: "page", Kind: model.HTTPCheck, Interval: time.Second}},
		})
		if err != nil {
			b.Fatal(err)
		}
		d.hear(b, s.ID, func(s *client.Service) bool { return s.Status == model.ServiceRunning })
		running = append(running, time.Since(begin))
		d.hear(b, s.ID, func(s *client.Service) bool { return s.Health == model.HealthOK })
		healthy = append(healthy, time.Since(begin))
		if _, err := d.api.RemoveService(b.Context(), s.ID); err != nil {
			b.Fatal(err)
		}
		d.hear(b, s.ID, func(s *client.Service) bool { return s.Status == model.ServiceRemoved })
	}
	b.ReportMetric(medianMilliseconds(running), "ms/running")
	b.ReportMetric(medianMilliseconds(healthy), "ms/healthy")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkLaunchToWatcher reports the median time from launchInstance until its answer, and until a subscriber gets
// RUNNING from a real container.
func BenchmarkLaunchToWatcher(b *testing.B) {
	d := newDeployBench(b)
	var answered, running []time.Duration
	errRunning := errors.New("the instance runs")
	for b.Loop() {
		var launched *client.Instance
		var begin time.Time
		err := d.api.WatchInstances(b.Context(), nil, client.WatchOptions{}, func(e client.Event) (err error) {
			if e.Type == model.EventSynced {
				begin = time.Now()
				launched, err = d.api.LaunchInstance(b.Context(), model.LaunchInstanceInput{Type: model.Small, Image: "minimal"})
				answered = append(answered, time.Since(begin))
				return err
			}
			isAboutLaunch := launched != nil && e.Instance != nil && e.Instance.ID == launched.ID
			if !isAboutLaunch || e.Instance.Status == model.Provisioning {
				return nil
			}
			if e.Instance.Status != model.Running {
				return fmt.Errorf("the instance is %s: %s", e.Instance.Status, e.Instance.StatusReason)
			}
			running = append(running, time.Since(begin))
			return errRunning
		})
		if !errors.Is(err, errRunning) {
			b.Fatal(err)
		}
		endInstance(b, d.api, launched.ID)
	}
	b.ReportMetric(medianMilliseconds(answered), "ms/answered")
	b.ReportMetric(medianMilliseconds(running), "ms/running")
	b.ReportMetric(0, "ns/op")
}

func medianMilliseconds(all []time.Duration) float64 {
	slices.Sort(all)
	return float64(all[len(all)/2].Microseconds()) / 1000
}

// deployBench is a server, a node with an instance that runs, and what is deployed into it.
type deployBench struct {
	api      *client.Client
	instance model.InstanceID
	url      string
	last     *client.Service // that was heard of
	seen     chan *client.Service
}

func newDeployBench(b *testing.B) *deployBench {
	b.Helper()
	cluster := newBenchCluster(b)
	cluster.startAgent(b)
	d := &deployBench{
		api:      cluster.api,
		url:      cluster.net.serve(b, hostServer, &artifactServer{files: artifacts(b)}) + "webapp",
		instance: cluster.launch(b, model.Small),
		seen:     make(chan *client.Service, 1000),
	}
	d.watch(b)
	return d
}

// watch begins to hear of the services, until the benchmark ends.
func (d *deployBench) watch(b *testing.B) {
	b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	synced, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		defer close(d.seen)
		_ = d.api.WatchServices(ctx, nil, client.WatchOptions{}, func(e client.Event) error { // it ends with ctx
			if e.Type == model.EventSynced {
				close(synced)
			}
			if e.Service != nil {
				d.seen <- e.Service
			}
			return nil
		})
	}()
	b.Cleanup(func() { cancel(); <-done })
	select {
	case <-synced:
	case <-done:
		b.Fatal("the watch ended")
	}
}

// hear returns once a service is known to be as wanted.
func (d *deployBench) hear(b *testing.B, id model.ServiceID, ok func(*client.Service) bool) {
	b.Helper()
	for d.last == nil || d.last.ID != id || !ok(d.last) {
		if d.last = <-d.seen; d.last == nil {
			b.Fatal("the watch ended")
		}
	}
}

func endInstance(b *testing.B, api *client.Client, id model.InstanceID) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if _, err := api.TerminateInstance(ctx, id); err != nil {
		b.Error(err)
		return
	}
	until(b, "the instance is gone", func() bool {
		now, err := api.Instance(ctx, id)
		return err == nil && now.Status == model.Terminated
	})
}

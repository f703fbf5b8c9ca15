package agent_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
)

// A report lists all services of the node, but the agent examines only those in the instance of the changed one. It must
// not copy, encode or clone the others. Allocations stand for that work.
func TestGrowth_AReportSkipsTheServicesOfOtherInstances(t *testing.T) {
	const servicesPerInstance = 10
	small := measureFirstReport(t, 10, servicesPerInstance)
	large := measureFirstReport(t, 100, servicesPerInstance)

	const addedServices = 90 * servicesPerInstance
	allocations, bytes := (large.allocations-small.allocations)/addedServices, (large.bytes-small.bytes)/addedServices
	t.Logf("each further service adds %.1f allocations and %.0f bytes to a report", allocations, bytes)
	if allocations > 1 || bytes > 400 {
		t.Errorf("each further service adds %.1f allocations and %.0f bytes, want at most 1 and 400", allocations, bytes)
	}
}

// reportCost is what the process allocates for one report.
type reportCost struct{ allocations, bytes float64 }

// measureFirstReport runs a node with registered services, and returns the mean cost of making one service healthy.
func measureFirstReport(t *testing.T, instances, servicesPerInstance int) (cost reportCost) {
	t.Helper()
	play(t, func(t *testing.T, w *world) {
		server := &linkedCloud{cloud: w.cloud}
		w.registry = server
		alive := model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}.WithDefaults()
		var services []model.ServiceID
		for range instances {
			instance := w.cloud.instances[w.cloud.launch()]
			for range servicesPerInstance {
				id := model.ServiceIDOf(int64(len(services) + 1))
				services = append(services, id)
				instance.Services = append(instance.Services, &model.ServiceAssignment{
					ID:         id,
					Generation: 1,
					Desired:    model.WantRunning,
					Announced:  true,
					Checks:     []model.Check{alive},
					Record:     fmt.Sprint("the record of ", id),
				})
			}
		}
		w.change = func(o *agent.Options) { o.Random = func() float64 { return 0 } }
		w.start()
		pass(35 * time.Second) // all services are reported, and the next heartbeat is 5 s away

		const reports = 10
		_, reportsBefore := w.cloud.report()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, id := range services[:reports] {
			w.reportCheck(id)
			pass(200 * time.Millisecond)
		}
		runtime.ReadMemStats(&after)

		if _, total := w.cloud.report(); total-reportsBefore != reports {
			t.Fatalf("%d changes caused %d reports, want one each", reports, total-reportsBefore)
		}
		cost.allocations = float64(after.Mallocs-before.Mallocs) / reports
		cost.bytes = float64(after.TotalAlloc-before.TotalAlloc) / reports
	})
	return cost
}

// linkedCloud looks for the changes in each report, as the real client does. The cloud still gets whole reports.
type linkedCloud struct {
	*cloud
	link nodelink.Link
}

func (c *linkedCloud) ReportInstances(ctx context.Context, whole model.ReportInstancesInput) ([]string, error) {
	return c.link.Report(whole, func(model.ReportInstancesInput) ([]string, error) {
		return c.cloud.ReportInstances(ctx, whole)
	})
}

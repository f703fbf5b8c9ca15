package restores_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// publish registers a service at a node port; 0: any.
func (f rootCluster) publish(instance model.InstanceID, name string, target, port int) {
	f.t.Helper()
	f.must(f.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		InstanceID: instance, Name: name, Port: target, Publish: &model.Published{Port: port, Protocol: model.TCP},
	}))
}

func TestRoot_RemovedServicesAndAssignedPortsBlockNoStart(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.publish("dev", "web", 80, 8000)
		f.must(f.RemoveService(fixture.Ctx, "web"))
		f.publish("dev", "web", 3000, 8000)
		f.must(f.Restores.RestoreVolume(fixture.Ctx, model.RestoreVolumeInput{Name: "dev.root", StopApps: true}))
		f.want("RUNNING n1 saved saved")

		neighbour := fixture.Launch(model.Nano)
		neighbour.NodeID = new("n2")
		f.publish(f.Launch(t, neighbour).ID, "theirs", 22, 0)
		f.publish("dev", "ssh", 22, 0)
		f.move("n2")
		f.want("RUNNING n2 saved saved")
	})
}

func TestRoot_TheMaintenanceOfANodeOutlastsAMove(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.must(f.RegisterService(fixture.Ctx, model.RegisterServiceInput{InstanceID: "dev", Name: "web", Port: 80}))
		f.publish("dev", "db", 81, 0)
		fixture.NoError(t, fixture.ErrOf(f.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: "db"})))
		fixture.NoError(t, fixture.ErrOf(f.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{NodeID: "n1"})))
		f.move("n2")
		fixture.Equal(t, "web is in maintenance after the move", true, f.Service("svc-1").Maintenance != nil)

		fixture.NoError(t, fixture.ErrOf(f.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{NodeID: "n1", End: true})))

		fixture.Equal(t, "web is in maintenance", false, f.Service("svc-1").Maintenance != nil)
		fixture.Equal(t, "db is in maintenance", true, f.Service("svc-2").Maintenance != nil)
	})
}

func TestRoot_RestoreStopsNothingThatCouldNotStartAgain(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.must(f.RegisterService(fixture.Ctx, model.RegisterServiceInput{
			InstanceID: "dev", Name: "web", Port: 80,
			Checks: []model.Check{{Name: "page", Kind: model.HTTPCheck, Host: "dev.example"}},
		}))
		downgraded := fixture.SameNodeInput(f.Machines[0])
		downgraded.Features = slices.DeleteFunc(slices.Clone(f.Machines[0].Features),
			func(name string) bool { return name == model.FeatureCheckHost })
		out, err := f.NodeSync.RegisterNode(fixture.Ctx, downgraded)
		fixture.NoError(t, err)
		f.Machines[0] = out.Node
		f.Advance(10 * time.Second)

		restore := model.RestoreVolumeInput{Name: "dev.root", StopApps: true}
		fixture.WantText(t, errorOf(f.Restores.RestoreVolume(fixture.Ctx, restore)), "could not start again")
		f.want("RUNNING n1 newer newer")
	})
}

// statusLines describes the events that are not about problems.
func (f rootCluster) statusLines(events []*model.Event) (lines []string) {
	for _, e := range events {
		if e.Problem() == nil {
			lines = append(lines, fmt.Sprint(*e.SubjectName(), " ", *f.Insight.EventSeverity(fixture.Ctx, e),
				fixture.When(e.Derived(), " derived"), fixture.When(e.Left, " left")))
		}
	}
	return lines
}

func TestWatchHealth_ServicesFollowTheirNode(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.publish("dev", "web", 80, 0)
		f.publish("dev", "db", 81, 0)
		kinds := []model.ChangeKind{model.KindService}
		all := &model.HealthFilter{All: true, Kinds: kinds}
		live := f.Follow(t, fixture.Ctx, all, watch.Request{})
		withoutAll := f.Follow(t, fixture.Ctx, &model.HealthFilter{Kinds: kinds}, watch.Request{})
		outage := []string{"web CRITICAL derived", "db CRITICAL derived", "web OK derived", "db OK derived"}

		f.Lose(0)
		events := live()
		fixture.Equal(t, "the events of the silence", outage[:2], f.statusLines(events))
		clear(f.Silent)
		f.Advance(30 * time.Second)
		fixture.Equal(t, "the events of the return", outage[2:], f.statusLines(live()))

		resumed := f.Follow(t, fixture.Ctx, all, watch.Request{Since: events[0].Resume})
		fixture.Equal(t, "the events after the cursor of the first", outage, f.statusLines(resumed()))
		fixture.Equal(t, "the events without all", outage, f.statusLines(withoutAll()))
	})
}

func TestWatchHealth_AMovedServiceLeavesTheFilterOfItsNode(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		f.publish("dev", "web", 80, 0)
		follow := func(node string) func() []*model.Event {
			filter := &model.HealthFilter{All: true, Kinds: []model.ChangeKind{model.KindService}, NodeID: &node}
			return f.Follow(t, fixture.Ctx, filter, watch.Request{})
		}
		from, to := follow("n1"), follow("n2")
		f.move("n2")
		left, arrived := f.statusLines(from()), f.statusLines(to())
		f.Has(left[len(left)-1], "web", "derived left")
		f.Has(arrived[len(arrived)-1], "web OK")
	})
}

func TestRoot_EachMoveHasItsOwnID(t *testing.T) {
	withRoot(t, func(t *testing.T, f rootCluster) {
		begun, _, err := f.Moves.StartInstance(fixture.Ctx, model.MoveInstanceInput{ID: "dev", To: "n2"})
		f.must(nil, 0, err)
		fixture.Equal(t, "the id at its end", *begun.ID(), *f.Moves.NewestOfInstance(fixture.Ctx, "i-1").ID())
		f.move("n1")
		if *f.Moves.NewestOfInstance(fixture.Ctx, "i-1").ID() == *begun.ID() {
			t.Errorf("both moves have the id %s", *begun.ID())
		}
	})
}

package external_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/core/fixture"
)

var rack7 = model.Map{"rack": "7"}

// openWithInstanceAndHosts opens a server that runs checks, and has an instance on the node n1.
func openWithInstanceAndHosts(t *testing.T) (*fixture.Server, *model.Instance) {
	setup, _ := setupWithSimulatedHosts(t)
	node := fixture.NewHost(t, setup)
	return node.Server, node.TheInstance
}

// wantAlwaysCovered expects that no change shows a service without maintenance, or an entry of it.
func wantAlwaysCovered(t *testing.T, server *fixture.Server, service *model.Service) {
	t.Helper()
	time.Sleep(2 * time.Second)
	changes, err := server.Database.ChangesAfter(t.Context(), 0, 1000)
	fixture.NoError(t, err)
	for _, c := range changes {
		isUncovered := c.Service != nil && c.Service.ID == service.ID && c.Service.Maintenance == nil
		if isUncovered || c.Entry != nil && slices.Contains(c.Entry.Owners, string(service.ID)) {
			t.Errorf("the change %d of %s has let %s out: %s", c.Revision, c.ObjectID, service.ID, c.Reason)
		}
	}
	fixture.Equal(t, "the answer has the maintenance", true, service.Maintenance != nil)
}

// A program deregisters and registers again, with its own key. Only the operator has set its label and its node.
func TestMaintenance_HoldsThroughTheRestartOfAProgram(t *testing.T) {
	t.Parallel()
	targets := map[string]model.SetMaintenanceInput{
		"service":  {ServiceID: "db"},
		"node":     {NodeID: "n1"},
		"selector": {Selector: rack7, Acknowledge: []string{model.WarnFeedNameEmptied}},
	}
	for name, target := range targets {
		for _, role := range []model.Role{model.Registrar, model.NodeAgent} {
			t.Run(fmt.Sprint(name, " ", role), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					server, instance := openWithInstanceAndHosts(t)
					program, input := newRegistrarOfDB(t, server, "db"), labelledDB(hostA, nil)
					input.Checks = nil
					labelling := model.UpdateServiceInput{ID: "db", Labels: rack7, NodeID: new("n1")}
					if role == model.NodeAgent {
						program, labelling.NodeID = server.NewCaller("n1", role, &model.KeyScope{Nodes: []string{"n1"}}), nil
						input = model.RegisterServiceInput{Name: "db", InstanceID: instance.ID}
					}
					first := registerAs(t, server, program, input)
					update(t, server, labelling)
					setMaintenance(t, server, target)

					fixture.NoError(t, fixture.ErrOf3(server.RemoveService(program, first.ID)))
					second := registerAs(t, server, program, input)

					wantAlwaysCovered(t, server, second)
					fixture.Equal(t, "warnings", []string{model.WarnInMaintenance}, warningCodes(server, second.ID))
					endMaintenance(t, server, "mnt-1")
					fixture.Equal(t, "it is still covered", false, server.Service(second.ID).Maintenance != nil)
					wantMaintenances(t, server)
				})
			})
		}
	}
}

func TestMaintenance_TakesInWhatBeginsToMatch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		joinNode(t, server, "n1")
		dbB, dbC := register(t, server, labelledDB(hostB, nil)), register(t, server, labelledDB(hostC, nil))
		register(t, server, labelledDB(hostD, model.Map{"rack": "8"}))
		empty := setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7})
		fixture.Equal(t, "the warning", model.WarnNoServiceMatches, empty.Warnings[0].Code)
		setMaintenance(t, server, model.SetMaintenanceInput{NodeID: "n1"})

		wantAlwaysCovered(t, server, register(t, server, labelledDB(hostA, model.Map{"rack": "7", "team": "shop"})))
		update(t, server, model.UpdateServiceInput{ID: dbB.ID, Labels: rack7})
		update(t, server, model.UpdateServiceInput{ID: dbC.ID, NodeID: new("n1")})
		wantDBEntriesAt(t, server, hostD)

		// A service for which it has ended stays in the feed until it begins to match again.
		endMaintenance(t, server, "mnt-1", dbB.ID)
		update(t, server, model.UpdateServiceInput{ID: dbB.ID, Labels: model.Map{"rack": "7", "disk": "new"}})
		wantDBEntriesAt(t, server, hostB, hostD)
		update(t, server, model.UpdateServiceInput{ID: dbB.ID, Labels: model.Map{}})
		update(t, server, model.UpdateServiceInput{ID: dbB.ID, Labels: rack7})
		wantDBEntriesAt(t, server, hostD)
	})
}

// A queued service is covered from the commit that places it.
func TestMaintenance_OfANodeTakesInAServiceThatIsPlacedThere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, node, _ := openWithOneInstance(t)
		id := string(node.TheNode.ID)
		setMaintenance(t, server, model.SetMaintenanceInput{NodeID: id})
		fixture.NoError(t, fixture.ErrOf3(server.Fleet.CordonNode(fixture.Ctx, id, "")))
		launch := fixture.Launch(model.Nano)
		launch.Queue = true
		service := register(t, server, model.RegisterServiceInput{Name: "db", InstanceID: server.Launch(t, launch).ID})
		fixture.Equal(t, "it is covered while it waits", false, service.Maintenance != nil)

		fixture.NoError(t, fixture.ErrOf3(server.Fleet.UncordonNode(fixture.Ctx, id)))

		fixture.Equal(t, "it is covered on the node", true, server.Service(service.ID).Maintenance != nil)
	})
}

func TestMaintenance_OfOneServiceOutlastsItsRecord(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		program := newCaller(t, server, model.CreateAccessKeyInput{Name: "program", Role: model.Operator})
		for _, host := range []string{hostA, hostB} {
			service := register(t, server, labelledDB(host, nil))
			setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: service.ID})
			fixture.NoError(t, fixture.ErrOf3(server.RemoveService(program, service.ID)))
		}
		time.Sleep(base.DefaultTerminatedTTL + time.Minute)

		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: "db@" + hostB, End: true})

		wantAlwaysCovered(t, server, register(t, server, labelledDB(hostA, nil)))
		register(t, server, labelledDB(hostB, nil))
		wantDBEntriesAt(t, server, hostB)
	})
}

func TestMaintenance_BeginsAndEndsAsPlanned(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		register(t, server, labelledDB(hostA, rack7))
		dbB := register(t, server, leasedDB(hostB))
		register(t, server, labelledDB(hostC, nil))
		start := time.Now().Add(time.Hour)
		plan := model.SetMaintenanceInput{Selector: rack7, StartsAt: &start, Duration: new(time.Minute)}
		setMaintenance(t, server, plan)
		plan.Duration = new(time.Hour)
		planned := setMaintenance(t, server, plan).Maintenances[0]
		fixture.Equal(t, "its end", true, planned.Since.Equal(start) && planned.Until.Equal(start.Add(time.Hour)))
		plan.Selector, plan.ServiceID = nil, dbB.ID
		setMaintenance(t, server, plan)
		ended := setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7, End: true})
		fixture.Equal(t, "what remains", []model.MaintenanceID{"mnt-1"}, idsOf(ended.Remaining))
		wantMaintenances(t, server, "mnt-1", "mnt-2")

		fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, dbB.ID)))
		register(t, server, labelledDB(hostB, nil))
		restartAfterDowntime(t, server, setup, time.Minute)
		time.Sleep(time.Until(start) - time.Second)
		wantDBEntriesAt(t, server, hostA, hostB, hostC)
		time.Sleep(3 * time.Second)
		wantDBEntriesAt(t, server, hostC)

		restartAfterDowntime(t, server, setup, time.Hour)
		time.Sleep(time.Minute)
		wantDBEntriesAt(t, server, hostA, hostB, hostC)
		wantMaintenances(t, server)
		fixture.WantCode(t, fixture.ErrOf(server.SetMaintenance(fixture.Ctx, plan)), model.Invalid)
	})
}

func TestMaintenance_HidesNoOutageWhenItIsForgotten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7})
		watcher := watchHealth(t, server, model.HealthFilter{})

		register(t, server, labelledDB(hostA, rack7))
		time.Sleep(5 * time.Second)
		wantProblems(t, server, problemcode.ServiceInMaintenance)
		wantAllViewsAgree(t, watcher)

		other := register(t, server, labelledDB(hostB, nil))
		time.Sleep(5 * time.Second)
		wantNoProblems(t, server)
		wantAllViewsAgree(t, watcher)

		fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, other.ID)))
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7, Duration: new(time.Hour)})
		register(t, server, labelledDB(hostC, rack7))
		wantNoProblems(t, server)
	})
}

func TestMaintenance_OfALimitedKeyAdmitsOnlyOnItsNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, instance := openWithInstanceAndHosts(t)
		scope := &model.KeyScope{Nodes: []string{"n1"}}
		limited := newCaller(t, server, model.CreateAccessKeyInput{Name: "limited", Role: model.Operator, Scope: scope})
		fixture.NoError(t, fixture.ErrOf(server.SetMaintenance(limited, model.SetMaintenanceInput{Selector: rack7})))
		fixture.Equal(t, "it is listed", 1, len(listMaintenancesAs(t, server, limited)))

		own := register(t, server, model.RegisterServiceInput{InstanceID: instance.ID, Name: "own", Labels: rack7})
		external := register(t, server, labelledDB(hostA, rack7))

		fixture.Equal(t, "covered", []bool{true, false}, []bool{own.Maintenance != nil, external.Maintenance != nil})
		fixture.NoError(t, fixture.ErrOf(server.Services.EndMaintenance(limited, model.EndMaintenanceInput{ID: "mnt-1"})))
		wantMaintenances(t, server)
	})
}

func TestMaintenance_OfANodeEndsWhenThatIsForgotten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		joinNode(t, server, "n1")
		setMaintenance(t, server, model.SetMaintenanceInput{NodeID: "n1"})
		time.Sleep(2 * time.Minute)
		wantMaintenances(t, server, "mnt-1")

		fixture.NoError(t, fixture.ErrOf3(server.Fleet.ForgetNode(fixture.Ctx, "n1", model.WarnNodeInUse)))

		time.Sleep(2 * time.Second)
		wantMaintenances(t, server)
	})
}

func TestMaintenance_OfAnEarlierVersionTakesInNothingUntilItIsRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		old := model.Maintenance{SelectorText: model.MaintenanceTarget{Selector: rack7}.SelectorText()}
		storeOldMaintenance(t, server, register(t, server, labelledDB(hostA, rack7)).ID, old)
		restartAfterDowntime(t, server, setup, time.Second)
		register(t, server, labelledDB(hostB, rack7))
		register(t, server, labelledDB(hostD, nil))
		wantDBEntriesAt(t, server, hostB, hostD)

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7})

		wantAlwaysCovered(t, server, register(t, server, labelledDB(hostC, rack7)))
		wantDBEntriesAt(t, server, hostD)
		wantMaintenances(t, server, "mnt-1")
	})
}

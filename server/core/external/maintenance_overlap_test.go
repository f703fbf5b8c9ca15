package external_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/services"
)

func idsOf(maintenances []*model.Maintenance) (ids []model.MaintenanceID) {
	for _, maintenance := range maintenances {
		ids = append(ids, maintenance.ID)
	}
	return ids
}

func listMaintenancesAs(t *testing.T, server *fixture.Server, caller context.Context) []*model.Maintenance {
	t.Helper()
	page, err := server.Services.Maintenances(caller, nil, model.PageInput{})
	fixture.NoError(t, err)
	return page.Nodes()
}

// wantMaintenances expects that exactly these maintenances are stored, and that all of them are listed.
func wantMaintenances(t *testing.T, server *fixture.Server, want ...model.MaintenanceID) {
	t.Helper()
	fixture.Equal(t, "stored maintenances", want, idsOf(slices.Collect(state.MaintenancesAfter(server.View(), ""))))
	fixture.Equal(t, "listed maintenances", want, idsOf(listMaintenancesAs(t, server, fixture.Ctx)))
}

func endMaintenance(
	t *testing.T, server *fixture.Server, id model.MaintenanceID, only ...model.ServiceID,
) *model.EndMaintenancePayload {
	t.Helper()
	result, err := server.Services.EndMaintenance(fixture.Ctx, model.EndMaintenanceInput{ID: id, ServiceIDs: only})
	fixture.NoError(t, err)
	return result
}

// Whichever two targets cover a service, and whichever of them ends first, the service stays out until both have ended.
// The first end names the other maintenance. Repeating that end fails, because it has no effect and the service is out.
func TestMaintenance_AServiceIsOutWhileAnyCoversIt(t *testing.T) {
	t.Parallel()
	targets := map[string]model.SetMaintenanceInput{
		"service": {ServiceID: "db@" + hostA},
		"node":    {NodeID: "n1"},
		"team":    {Selector: model.Map{"team": "shop"}},
		"rack":    {Selector: model.Map{"rack": "7"}},
	}
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		joinNode(t, server, "n1")
		db := labelledDB(hostA, model.Map{"team": "shop", "rack": "7"})
		db.NodeID = "n1"
		register(t, server, db)
		register(t, server, labelledDB(hostB, nil))

		for firstName, first := range targets {
			for secondName, second := range targets {
				if firstName == secondName {
					continue
				}
				t.Logf("the maintenance of the %s ends before that of the %s", firstName, secondName)
				setMaintenance(t, server, first)
				other := setMaintenance(t, server, second).Maintenances[0].ID
				first, second := first, second
				first.End, second.End = true, true

				ended := setMaintenance(t, server, first)
				fixture.Equal(t, "remaining maintenances", []model.MaintenanceID{other}, idsOf(ended.Remaining))
				wantDBEntriesAt(t, server, hostB)

				_, err := server.SetMaintenance(fixture.Ctx, first)
				fixture.WantCode(t, err, model.Conflict)
				fixture.WantText(t, err, "muster maintenance end "+string(other))

				fixture.Equal(t, "remaining maintenances", 0, len(setMaintenance(t, server, second).Remaining))
				wantDBEntriesAt(t, server, hostA, hostB)
				wantMaintenances(t, server)
				setMaintenance(t, server, second) // nothing is out, so this end succeeds again
			}
		}
	})
}

// A service shows the maintenance that ends last, and each maintenance ends at its own time, also after a restart.
func TestMaintenance_AServiceShowsTheOneThatEndsLast(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup, _ := setupWithSimulatedHosts(t)
		server := fixture.Open(t, setup)
		rack := model.Map{"rack": "7"}
		db := register(t, server, labelledDB(hostA, rack))
		register(t, server, labelledDB(hostB, nil))
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack, Reason: "power", Duration: new(3 * time.Minute)})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: db.ID, Reason: "disk", Duration: new(time.Minute)})
		fixture.Equal(t, "the reason", "power", server.Service(db.ID).Maintenance.Reason)

		// An edit of the other maintenance is a new version of the service too.
		version := services.SettingsVersion(server.Service(db.ID))
		edit := model.SetMaintenanceInput{ServiceID: db.ID, Reason: "new disk", KeepEnd: true, IfVersion: version}
		setMaintenance(t, server, edit)
		fixture.WantCode(t, fixture.ErrOf(server.SetMaintenance(fixture.Ctx, edit)), model.Conflict)

		restartAfterDowntime(t, server, setup, time.Second)
		time.Sleep(2 * time.Minute)
		wantMaintenances(t, server, "mnt-1")
		wantDBEntriesAt(t, server, hostB)

		time.Sleep(2 * time.Minute)
		wantMaintenances(t, server)
		wantDBEntriesAt(t, server, hostA, hostB)
		next := setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: db.ID})
		fixture.Equal(t, "the next id", "mnt-3", next.Maintenances[0].ID)
	})
}

// A selector covers what it has matched, whatever the labels become. A repetition changes the terms for all of that.
func TestMaintenance_CoversWhatItsSelectorMatched(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		dbA := register(t, server, labelledDB(hostA, rack7))
		register(t, server, labelledDB(hostB, nil))
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7})

		update(t, server, model.UpdateServiceInput{ID: dbA.ID, Labels: model.Map{}})
		wantDBEntriesAt(t, server, hostB)

		repeated := setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7, Reason: "power"})
		wantMaintenances(t, server, "mnt-1")
		fixture.Equal(t, "the reason for the relabelled service", "power", server.Service(dbA.ID).Maintenance.Reason)

		unchanged := setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7, Reason: "power"})
		fixture.Equal(t, "the revision of a service", repeated.Services[0].Revision, unchanged.Services[0].Revision)

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack7, End: true})
		wantDBEntriesAt(t, server, hostA, hostB)
	})
}

func TestMaintenance_AListMakesOneForEachService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		dbA, dbB := register(t, server, labelledDB(hostA, nil)), register(t, server, labelledDB(hostB, nil))
		register(t, server, labelledDB(hostC, nil))

		setMaintenance(t, server, model.SetMaintenanceInput{ServiceIDs: []model.ServiceID{dbA.ID, dbB.ID}})
		wantMaintenances(t, server, "mnt-1", "mnt-2")

		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: dbA.ID, End: true})
		wantMaintenances(t, server, "mnt-2")
		wantDBEntriesAt(t, server, hostA, hostC)
	})
}

func TestEndMaintenance_EndsItForSomeServicesOrForAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		rack := model.Map{"rack": "7"}
		register(t, server, labelledDB(hostA, rack))
		dbB, dbC := register(t, server, labelledDB(hostB, rack)), register(t, server, labelledDB(hostC, nil))
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: dbB.ID})
		withC := []model.ServiceID{dbB.ID, dbC.ID}

		for name, c := range map[string]struct {
			input model.EndMaintenanceInput
			want  model.Code
		}{
			"an unknown id":       {model.EndMaintenanceInput{ID: "mnt-9"}, model.NotFound},
			"an empty list":       {model.EndMaintenanceInput{ID: "mnt-1", ServiceIDs: []model.ServiceID{}}, model.Invalid},
			"a service beside it": {model.EndMaintenanceInput{ID: "mnt-1", ServiceIDs: withC}, model.Conflict},
		} {
			_, err := server.Services.EndMaintenance(fixture.Ctx, c.input)
			fixture.Equal(t, "the error for "+name, c.want, model.CodeOf(err))
		}
		wantDBEntriesAt(t, server, hostC)

		endMaintenance(t, server, "mnt-1", "db@"+hostA)
		wantDBEntriesAt(t, server, hostA, hostC)
		ofB, err := server.Services.Maintenances(fixture.Ctx, new("db@"+hostB), model.PageInput{})
		fixture.NoError(t, err)
		fixture.Equal(t, "the maintenances of B", []model.MaintenanceID{"mnt-1", "mnt-2"}, idsOf(ofB.Nodes()))

		ended := endMaintenance(t, server, "mnt-1")
		fixture.Equal(t, "remaining maintenances", []model.MaintenanceID{"mnt-2"}, idsOf(ended.Remaining))
		wantMaintenances(t, server, "mnt-2")
		wantDBEntriesAt(t, server, hostA, hostC)
	})
}

// A script can drain, remove and register a service with one key. A lease is expected to return, whoever removes it.
func TestMaintenance_EndsWhenItsKeyRemovesTheService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		plain, lease := register(t, server, labelledDB(hostA, nil)), register(t, server, leasedDB(hostB))
		setMaintenance(t, server, model.SetMaintenanceInput{
			ServiceIDs:  []model.ServiceID{plain.ID, lease.ID},
			Acknowledge: []string{model.WarnFeedNameEmptied},
		})

		fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, plain.ID)))
		fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, lease.ID)))
		wantMaintenances(t, server, "mnt-2")

		register(t, server, labelledDB(hostA, nil))
		wantDBEntriesAt(t, server, hostA)
	})
}

// An end reaches a lease that is away, and a lease that has returned with a new id.
func TestMaintenance_EndsForALeaseThatRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		shop := model.Map{"team": "shop"}
		lease := leasedDB(hostA)
		lease.Labels = shop
		first := register(t, server, lease)
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: shop})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: "db"})
		fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, first.ID)))

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: shop, End: true})
		second := register(t, server, lease)
		reportAlive(t, server, second.ID)
		wantMaintenances(t, server, "mnt-2")
		fixture.Equal(t, "the target", second.ID, *listMaintenancesAs(t, server, fixture.Ctx)[0].Target.ServiceID)
		wantNoDBEntries(t, server)

		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: "db", End: true})
		wantMaintenances(t, server)
		wantDBEntriesAt(t, server, hostA)
	})
}

// A key for one node sees only the maintenances of its own services. It can neither shorten nor end them for others.
func TestMaintenance_ALimitedKeyReachesOnlyItsOwnServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, node, instance := openWithOneInstance(t)
		joinNode(t, server, "other")
		shop := model.Map{"team": "shop"}
		launch := fixture.Launch(model.Nano)
		launch.NodeID = new("other")
		foreignInstance := server.Launch(t, launch)
		own := register(t, server, model.RegisterServiceInput{InstanceID: instance.ID, Name: "own", Labels: shop})
		foreign := register(t, server, model.RegisterServiceInput{InstanceID: foreignInstance.ID, Name: "far", Labels: shop})
		scope := &model.KeyScope{Nodes: []string{string(node.TheNode.ID)}}
		limited := newCaller(t, server, model.CreateAccessKeyInput{Name: "limited", Role: model.Operator, Scope: scope})
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: shop})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: foreign.ID})

		fixture.Equal(t, "visible", []model.MaintenanceID{"mnt-1"}, idsOf(listMaintenancesAs(t, server, limited)))
		covered, err := server.Services.CoveredServices(limited, "mnt-1", model.PageInput{})
		fixture.NoError(t, err)
		fixture.Equal(t, "visible services", 1, covered.TotalCount())
		_, err = server.Services.EndMaintenance(limited, model.EndMaintenanceInput{ID: "mnt-2"})
		fixture.WantCode(t, err, model.NotFound)
		endMaintenance(t, server, "mnt-2")

		_, err = server.SetMaintenance(limited, model.SetMaintenanceInput{Selector: shop, Duration: new(time.Second)})
		fixture.NoError(t, err)
		sleepWithHeartbeats(t, node, 3*time.Second)
		wantMaintenances(t, server, "mnt-1")

		_, err = server.Services.EndMaintenance(limited, model.EndMaintenanceInput{ID: "mnt-1"})
		fixture.NoError(t, err)
		fixture.Equal(t, "the own service is in maintenance", false, server.Service(own.ID).Maintenance != nil)
		fixture.Equal(t, "the foreign service is in maintenance", true, server.Service(foreign.ID).Maintenance != nil)
	})
}

// The notice of a service says when its name is empty only because of the maintenance, and advises an end by id.
func TestMaintenance_WhyNamesAnEmptyNameAndTheEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		rack := model.Map{"rack": "7"}
		register(t, server, labelledDB(hostA, rack))
		other := register(t, server, labelledDB(hostB, nil))
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack})
		wantContains(t, server.Insight.WhyCluster(fixture.Ctx).Notices[0].Summary, "is out of the discovery feed")

		fixture.NoError(t, fixture.ErrOf3(server.RemoveService(fixture.Ctx, other.ID)))

		notice := server.Insight.WhyCluster(fixture.Ctx).Notices[0]
		fixture.Equal(t, "the code", problemcode.ServiceInMaintenance, notice.Code)
		wantContains(t, notice.Summary, "nothing serves main/tcp/db")
		fixture.Equal(t, "the advice", "muster maintenance end mnt-1 svc-1", notice.Remedies[0].Command)
		wantNoProblems(t, server)
	})
}

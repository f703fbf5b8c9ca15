package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// storeOldMaintenance gives a service a maintenance as 0.12.0 has stored it: without an id, and only in the service.
func storeOldMaintenance(t *testing.T, server *fixture.Server, id model.ServiceID, old model.Maintenance) {
	t.Helper()
	fixture.Commit(t, server.ControlPlane, func(v state.View, w *state.Writes) error {
		service := v.Service(id).Clone()
		old.Since = state.Stamp(time.Now())
		service.Maintenance = &old
		w.Service(service, "as 0.12.0 stores it")
		return nil
	})
}

// The server converts the maintenances of 0.12.0 before it answers a request, and no entry changes by that.
func TestMaintenance_IsConvertedWhenTheServerStarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir(), Opened: fixture.CheckingHosts(&outside.Hosts{})}
		server := fixture.Open(t, setup)
		rack := model.MaintenanceTarget{Selector: model.Map{"rack": `7 "a": b]`, "site": "x"}}
		dbA := register(t, server, labelledDB(hostA, nil)) // it has lost its labels since
		dbB := register(t, server, labelledDB(hostB, rack.Selector))
		dbC := register(t, server, labelledDB(hostC, nil))
		storeOldMaintenance(t, server, dbA.ID, model.Maintenance{SelectorText: rack.SelectorText()})
		storeOldMaintenance(t, server, dbB.ID, model.Maintenance{SelectorText: rack.SelectorText()})
		storeOldMaintenance(t, server, dbC.ID, model.Maintenance{Until: new(state.Stamp(time.Now().Add(5 * time.Minute)))})
		server.Stop()

		server = fixture.Open(t, setup)

		wantMaintenances(t, server, "mnt-1", "mnt-2")
		fixture.Equal(t, "the selector", rack.Selector, listMaintenancesAs(t, server, fixture.Ctx)[0].Target.Selector)
		time.Sleep(time.Minute)
		wantDBEntriesAt(t, server)

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack.Selector, End: true})
		wantDBEntriesAt(t, server, hostA, hostB)
		time.Sleep(5 * time.Minute)
		wantDBEntriesAt(t, server, hostA, hostB, hostC)
	})
}

// Version 0.12.0 stored slightly different end times for the services of one request. These services get one
// maintenance, which one endMaintenance ends. A service whose maintenance ends an hour later gets another one.
func TestMaintenance_OfOneRequestIsConvertedToOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir(), Opened: fixture.CheckingHosts(&outside.Hosts{})}
		server := fixture.Open(t, setup)
		rack := model.MaintenanceTarget{Selector: model.Map{"rack": "7"}}
		dbA := register(t, server, labelledDB(hostA, rack.Selector))
		dbB := register(t, server, labelledDB(hostB, rack.Selector))
		dbC := register(t, server, labelledDB(hostC, rack.Selector))
		for id, duration := range map[model.ServiceID]time.Duration{
			dbA.ID: time.Hour,
			dbB.ID: 2 * time.Hour,
			dbC.ID: time.Hour + time.Millisecond,
		} {
			until := state.Stamp(time.Now().Add(duration))
			storeOldMaintenance(t, server, id, model.Maintenance{Until: &until, SelectorText: rack.SelectorText()})
		}
		server.Stop()
		server = fixture.Open(t, setup)
		time.Sleep(time.Minute)
		wantMaintenances(t, server, "mnt-1", "mnt-2")

		_, err := server.Services.EndMaintenance(fixture.Ctx, model.EndMaintenanceInput{ID: "mnt-1"})

		fixture.NoError(t, err)
		wantDBEntriesAt(t, server, hostA, hostC)
	})
}

// A lease that was removed at the time of the upgrade returns into the maintenance that an operator has set for it.
func TestMaintenance_OfARemovedLeaseIsConverted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir(), Opened: fixture.CheckingHosts(&outside.Hosts{})}
		server := fixture.Open(t, setup)
		lease := register(t, server, leasedDB(hostA))
		_, _, err := server.Services.RemoveService(fixture.Ctx, lease.ID)
		fixture.NoError(t, err)
		time.Sleep(time.Minute)
		storeOldMaintenance(t, server, lease.ID, model.Maintenance{Reason: "new disk"})
		server.Stop()
		server = fixture.Open(t, setup)

		returned := register(t, server, leasedDB(hostA))

		wantMaintenances(t, server, "mnt-1")
		fixture.Equal(t, "the reason", "new disk", returned.Maintenance.Reason)
	})
}

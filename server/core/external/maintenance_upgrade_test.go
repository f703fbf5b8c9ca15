package external_test

import (
	"encoding/json"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// upgradingCluster has a follower of 0.12.0 until isUpgraded is set.
type upgradingCluster struct {
	clusterWithFollower
	isUpgraded *atomic.Bool
}

func (c upgradingCluster) List() []*model.Server {
	if c.isUpgraded.Load() {
		return nil
	}
	return c.clusterWithFollower.List()
}

// While a server of 0.12.0 remains, a maintenance is stored in its format, which has room for one for each service.
// After the upgrade, the leader converts them, and no entry changes by that.
func TestMaintenance_IsConvertedOnceAllServersAreUpgraded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := upgradingCluster{clusterWithFollower{format: base.FormatMaintenances - 1}, new(atomic.Bool)}
		server := fixture.Open(t, fixture.Setup{Opened: func(leader *core.ControlPlane) {
			fixture.CheckingHosts(&outside.Hosts{})(leader)
			leader.Servers = cluster
		}})
		rack := model.Map{"rack": `7 "a": b]`, "site": "x"}
		dbA := register(t, server, labelledDB(hostA, rack))
		register(t, server, labelledDB(hostB, rack))
		dbC := register(t, server, labelledDB(hostC, nil))
		spare := register(t, server, labelledDB(hostAddress(40), nil))

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack})
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack, End: true})
		wantDBEntriesAt(t, server, hostA, hostB, hostC, spare.Address())
		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack, Reason: "power"})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: dbC.ID, Duration: new(5 * time.Minute)})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: spare.ID, Duration: new(time.Second)})
		_, err := server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: dbA.ID})
		fixture.WantText(t, err, "s2 could not store")
		time.Sleep(time.Minute)
		wantMaintenances(t, server)
		wantDBEntriesAt(t, server, spare.Address())
		stored, err := json.Marshal(server.Service(dbA.ID).Maintenance)
		fixture.NoError(t, err)
		wantContains(t, string(stored), `"reason":"power"`)
		wantContains(t, string(stored), `"selector":"map[\"rack\":`)

		update(t, server, model.UpdateServiceInput{ID: dbA.ID, Labels: model.Map{}})
		before := server.View().Head().Revision
		cluster.isUpgraded.Store(true)
		time.Sleep(2 * time.Second)

		wantMaintenances(t, server, "mnt-1", "mnt-2")
		fixture.Equal(t, "the selector", rack, listMaintenancesAs(t, server, fixture.Ctx)[0].Target.Selector)
		const maintenances, coveredServices = 2, 3
		fixture.Equal(t, "changes", maintenances+coveredServices, server.View().Head().Revision-before)

		setMaintenance(t, server, model.SetMaintenanceInput{Selector: rack, End: true})
		wantDBEntriesAt(t, server, hostA, hostB, spare.Address())
		time.Sleep(5 * time.Minute)
		wantDBEntriesAt(t, server, hostA, hostB, hostC, spare.Address())
	})
}

// Version 0.12.0 stored slightly different end times for the services of one request. These services get one
// maintenance, which one endMaintenance ends. A service whose maintenance ends an hour later gets another one.
func TestMaintenance_OfOneRequestIsConvertedToOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Opened: fixture.CheckingHosts(&outside.Hosts{})})
		rack := model.MaintenanceTarget{Selector: model.Map{"rack": "7"}}
		dbA := register(t, server, labelledDB(hostA, rack.Selector))
		dbB := register(t, server, labelledDB(hostB, rack.Selector))
		dbC := register(t, server, labelledDB(hostC, rack.Selector))
		fixture.Commit(t, server.ControlPlane, func(v state.View, w *state.Writes) error {
			now := state.Stamp(time.Now())
			for id, duration := range map[model.ServiceID]time.Duration{
				dbA.ID: time.Hour,
				dbB.ID: 2 * time.Hour,
				dbC.ID: time.Hour + time.Millisecond,
			} {
				old := v.Service(id).Clone()
				old.Maintenance = &model.Maintenance{Since: now, Until: new(now.Add(duration))}
				old.Maintenance.SelectorText = rack.SelectorText()
				w.Service(old, "as 0.12.0 stores it")
			}
			return nil
		})
		time.Sleep(time.Minute)
		wantMaintenances(t, server, "mnt-1", "mnt-2")

		_, err := server.Services.EndMaintenance(fixture.Ctx, model.EndMaintenanceInput{ID: "mnt-1"})

		fixture.NoError(t, err)
		wantDBEntriesAt(t, server, hostA, hostC)
	})
}

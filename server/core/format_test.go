package core_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// clusterWithFollower stands for a cluster of servers that is being upgraded. Its follower s2 has an older data format.
type clusterWithFollower struct {
	base.Servers
	format int64
}

func (c clusterWithFollower) List() []*model.Server {
	return []*model.Server{{Name: "s2", HasOlderFormat: true, Format: c.format}}
}

func (clusterWithFollower) Risks() (string, time.Time) { return "", time.Time{} }

func (clusterWithFollower) Leads() bool { return true }

// A follower that is older than the leader is an obstacle only for what came after the follower's format.
func TestRequireFormat_RefusesOnlyWhatAFollowerCannotStore(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Opened: func(leader *core.ControlPlane) {
		leader.Servers = clusterWithFollower{format: 42}
	}})

	fixture.NoError(t, server.RequireFormat(42, "a known setting"))
	fixture.WantText(t, server.RequireFormat(43, "a new setting"), "s2 could not store a new setting")
}

// A follower of 0.13.0 that took over would neither begin a planned maintenance, nor delete an empty one.
func TestMaintenance_IsNeitherPlannedNorStandingBesideAnOlderServer(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Opened: func(leader *core.ControlPlane) {
		leader.Servers = clusterWithFollower{format: 42}
	}})
	input := model.SetMaintenanceInput{Selector: model.Map{"rack": "7"}}

	fixture.Equal(t, "stored maintenances", 0, len(fixture.Maintain(t, server, input).Maintenances))
	input.StartsAt = new(time.Now().Add(time.Hour))
	fixture.WantText(t, fixture.ErrOf(server.SetMaintenance(fixture.Ctx, input)), "s2 could not store a planned")
}

package external_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// clusterWithFollower stands for a cluster of servers that is being upgraded. Its follower s2 has an older data format.
type clusterWithFollower struct {
	base.Servers
	format base.Format
}

func (c clusterWithFollower) List() []*model.Server {
	return []*model.Server{{Name: "s2", HasOlderFormat: true, Format: int64(c.format)}}
}

func (clusterWithFollower) Risks() (string, time.Time) { return "", time.Time{} }

func (clusterWithFollower) Leads() bool { return true }

// openLeaderWithFollowerOfFormat starts a leading server whose follower s2 knows only that data format.
func openLeaderWithFollowerOfFormat(t *testing.T, format base.Format) *fixture.Server {
	t.Helper()
	return fixture.Open(t, fixture.Setup{Opened: func(leader *core.ControlPlane) {
		fixture.CheckingHosts(&outside.Hosts{})(leader)
		leader.Servers = clusterWithFollower{format: format}
	}})
}

// A follower from before external services could not store one, so the leader refuses it until the upgrade is complete.
func TestExternal_WaitsForTheUpgradeOfAllServers(t *testing.T) {
	t.Parallel()
	// The follower is named s2. Its data format is the last one without external services.
	server := openLeaderWithFollowerOfFormat(t, base.FormatExternalServices-1)

	_, _, err := server.RegisterService(fixture.Ctx, leasedDB(hostA))

	fixture.WantText(t, err, "s2 could not store")
}

// A follower that is older than the leader is no obstacle, as long as it knows external services.
func TestExternal_IsAcceptedDuringALaterUpgrade(t *testing.T) {
	t.Parallel()
	server := openLeaderWithFollowerOfFormat(t, base.FormatExternalServices)

	_, _, err := server.RegisterService(fixture.Ctx, leasedDB(hostA))

	fixture.NoError(t, err)
}

// Some settings of checks came later than external services. While a follower would misread them, the leader refuses
// them in registrations and updates, and accepts other checks.
func TestExternal_NewSettingsOfChecksWaitForAllServers(t *testing.T) {
	t.Parallel()
	// The follower's data format has external services, but not the settings in the table.
	server := openLeaderWithFollowerOfFormat(t, base.FormatExternalChecks-1)
	register(t, server, tcpCheckedDB(hostA)) // a plain TCP check is accepted

	for name, check := range map[string]model.Check{
		"a minimum size":   {Kind: model.HTTPCheck, MinBytes: 1},
		"a TLS handshake":  {Kind: model.TCPCheck, TLS: true, Host: "db.example"},
		"a TTL over a day": {Kind: model.TTLCheck, Interval: 25 * time.Hour},
		"a ping":           {Kind: model.PingCheck},
	} {
		t.Run(name, func(t *testing.T) {
			input := dbWithCheck(hostB, check)

			_, _, err := server.RegisterService(fixture.Ctx, input)
			fixture.WantCode(t, err, model.Conflict)

			_, _, err = server.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: input.Checks})
			fixture.WantCode(t, err, model.Conflict)
		})
	}
}

// An old agent can neither run a gRPC check nor send headers. The server refuses such a check in its instances, and
// names the missing feature.
func TestCheck_NewKindsNeedANewAgent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "without-features")                  // like an old agent, it announces no features
	instance := server.Launch(t, fixture.Launch(model.Nano)) // on that node

	for missingFeature, check := range map[string]model.Check{
		model.FeatureCheckGRPC:    {Name: "c", Kind: model.GRPCCheck},
		model.FeatureCheckHeaders: {Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{{Name: "A"}}},
	} {
		input := model.RegisterServiceInput{InstanceID: instance.ID, Name: "api", Port: 80}
		input.Checks = []model.Check{check}

		_, _, err := server.RegisterService(fixture.Ctx, input)

		fixture.WantText(t, err, missingFeature)
	}
}

package healthtest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	corefixture "github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// ExternalSite is a corefixture.ExternalSite with the platform.
type ExternalSite struct {
	*fixture.Server
	T       *testing.T
	Outside *outside.Hosts
	Setup   fixture.Setup
}

// WithExternals runs a test with a simulated clock.
func WithExternals(t *testing.T, test func(*testing.T, *ExternalSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &ExternalSite{T: t, Outside: &outside.Hosts{}}
		s.Setup = fixture.Setup{Dir: t.TempDir(), Opened: CheckingHosts(s.Outside)}
		s.Server = fixture.Open(t, s.Setup)
		test(t, s)
	})
}

// RestartAfter stops the server, waits, and starts it again.
func (s *ExternalSite) RestartAfter(downtime time.Duration) {
	s.Stop()
	time.Sleep(downtime)
	s.Server = fixture.Open(s.T, s.Setup)
}

// CheckingHosts lets the checks of a server reach simulated hosts.
func CheckingHosts(hosts *outside.Hosts) func(*registry.Registry) {
	return func(r *registry.Registry) { corefixture.CheckingHosts(hosts)(r.ControlPlane) }
}

// Pinging is that of the fixture of the core.
func Pinging(hosts *outside.Hosts, isDenied *atomic.Bool) func(*registry.Registry) {
	return func(r *registry.Registry) { corefixture.Pinging(hosts, isDenied)(r.ControlPlane) }
}

// ReachOutside lets the server of a cluster check simulated hosts, and registers some services.
func (p *FaultyCluster) ReachOutside(hosts *outside.Hosts, inputs ...model.RegisterServiceInput) *ExternalSite {
	p.Setup.Opened = CheckingHosts(hosts)
	Reopen(p.AlertCluster, p.Setup)
	s := &ExternalSite{Server: p.Server, T: p.T, Outside: hosts}
	s.AddServices(inputs...)
	p.RunFor(5 * time.Second)
	return s
}

// WithAlertingCluster runs a test in virtual time, with three nodes and a receiver of alerts. The server's checks reach
// the simulated hosts.
func WithAlertingCluster(t *testing.T, test func(*testing.T, *FaultyCluster, *outside.Hosts)) {
	WithFaultyCluster(t, func(t *testing.T, cluster *FaultyCluster) {
		hosts := &outside.Hosts{}
		cluster.Setup.Opened = CheckingHosts(hosts)
		Reopen(cluster.AlertCluster, cluster.Setup)
		test(t, cluster, hosts)
	})
}

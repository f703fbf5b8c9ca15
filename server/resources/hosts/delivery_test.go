package hosts_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// Sticky sessions, compression and request grace can't be newly set while an ingress node has an older agent, but
// existing settings stay and the status names that node.
func TestHosts_DeliverySettingsNeedNewAgents(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		all := model.HostInput{Host: "a.internal", Sticky: new(true), NoCompression: new(true), RequestGrace: new(time.Hour)}
		_, err := f.TryHosts("web", all)
		fixture.Equal(t, "the error", nil, err)
		route := f.Table.Site("a.internal").Routes[0]
		fixture.Equal(t, "the route has them", true, route.Sticky && route.NoCompression)
		fixture.Equal(t, "outdated records of the directory", 0, f.Traffic.Outdated().Len())
		_, err = f.TryHosts("web", model.HostInput{Host: "a.internal", RequestGrace: new(2 * time.Hour)})
		fixture.WantCode(t, err, model.Invalid)

		older := fixture.NodeInput("n2", 1, 1024)
		older.Features = []string{model.IngressFeature(80, 443)}
		_, err = f.NodeSync.RegisterNode(fixture.Ctx, older)
		fixture.Equal(t, "the error", nil, err)
		_, err = f.TryHosts("web", all)
		fixture.Equal(t, "the error for unchanged settings", nil, err)
		for _, h := range []model.HostInput{{Sticky: all.Sticky}, {NoCompression: all.NoCompression}, {RequestGrace: all.RequestGrace}} {
			h.Host = "b.internal"
			_, err = f.TryHosts("web", h)
			fixture.WantCode(t, err, model.Conflict)
		}
		fixture.Equal(t, "the host names the node", true, strings.Contains(f.Hosts.OfApp(fixture.Ctx, "app-1")[0].StatusReason, "n2"))
	})
}

// Instances are not led to an ingress for a .localhost domain, or for one with a wider allowed network that happens to
// include their addresses.
func TestHosts_ADetourWidensNoAllowedNetwork(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		_, err := f.TryHosts("web",
			model.HostInput{Host: "a.localhost"},
			model.HostInput{Host: "office.internal", AllowFrom: []string{"192.0.2.0/24"}},
			model.HostInput{Host: "apps.internal", AllowFrom: []string{"10.213.0.0/16"}},
			model.HostInput{Host: "vpn.internal/admin", AllowFrom: []string{"10.0.0.0/8"}},
			model.HostInput{Host: "vpn.internal/public"})
		fixture.Equal(t, "the error", nil, err)
		fixture.Equal(t, "the names", "map[a.localhost:false apps.internal:true office.internal:true vpn.internal:false]",
			fmt.Sprint(hosts.DetourNames(f.View(), netip.MustParsePrefix("10.213.0.0/16"))))
	})
}

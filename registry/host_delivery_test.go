package registry_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
)

func TestHosts_DeliverySettingsNeedNewAgents(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		all := model.HostInput{Host: "a.internal", Sticky: new(true), NoCompression: new(true), RequestGrace: new(time.Hour)}
		_, err := f.tryHosts("web", all)
		same(t, "the error", nil, err)
		route := f.table.Site("a.internal").Routes[0]
		same(t, "the route has them", true, route.Sticky && route.NoCompression)
		same(t, "outdated records of the directory", 0, f.Traffic().Outdated().Len())
		_, err = f.tryHosts("web", model.HostInput{Host: "a.internal", RequestGrace: new(2 * time.Hour)})
		wantCode(t, err, model.Invalid)

		older := nodeInput("n2", 1, 1024)
		older.Features = []string{model.IngressFeature(80, 443)}
		_, err = f.RegisterNode(ctx, older)
		same(t, "the error", nil, err)
		_, err = f.tryHosts("web", all)
		same(t, "the error for unchanged settings", nil, err)
		for _, h := range []model.HostInput{{Sticky: all.Sticky}, {NoCompression: all.NoCompression}, {RequestGrace: all.RequestGrace}} {
			h.Host = "b.internal"
			_, err = f.tryHosts("web", h)
			wantCode(t, err, model.Conflict)
		}
		same(t, "the host names the node", true, strings.Contains(f.Hosts().OfApp(ctx, "app-1")[0].StatusReason, "n2"))
	})
}

func TestHosts_ADetourWidensNoAllowedNetwork(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		_, err := f.tryHosts("web",
			model.HostInput{Host: "a.localhost"},
			model.HostInput{Host: "office.internal", AllowFrom: []string{"192.0.2.0/24"}},
			model.HostInput{Host: "apps.internal", AllowFrom: []string{"10.213.0.0/16"}},
			model.HostInput{Host: "vpn.internal/admin", AllowFrom: []string{"10.0.0.0/8"}},
			model.HostInput{Host: "vpn.internal/public"})
		same(t, "the error", nil, err)
		same(t, "the names", "map[a.localhost:false apps.internal:true office.internal:true vpn.internal:false]",
			fmt.Sprint(hosts.DetourNames(f.View(), netip.MustParsePrefix("10.213.0.0/16"))))
	})
}

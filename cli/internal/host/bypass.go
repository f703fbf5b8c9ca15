package host

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/net/bypass"
	"github.com/muster-cloud/muster/model"
)

// ReadBypasses returns the Bypasses of an app's current release.
func ReadBypasses(ctx context.Context, api *client.Client, app *client.App, hosts []model.Host) []string {
	if !slices.ContainsFunc(hosts, bypass.IsRestricted) {
		return nil
	}
	releases, _ := api.AppReleases(ctx, app.ID) // the deployment has succeeded in any case
	for _, r := range releases {
		if r.Number == app.CurrentRelease {
			return Bypasses(hosts, r)
		}
	}
	return nil
}

// Bypasses describes the published ports and the hosts of an app that avoid the restrictions of another host.
func Bypasses(hosts []model.Host, release *client.Release) (found []string) {
	if !slices.ContainsFunc(hosts, bypass.IsRestricted) {
		return nil
	}
	site := bypass.Site{Owner: hosts[0].AppName, Hosts: hosts, Port: release.Spec.Port}
	ports := release.Spec.Runtime.Ports
	if p := release.Spec.Publish; p != nil && len(ports) == 0 {
		ports = []model.PortMapping{{Protocol: p.Protocol, Address: p.Address}}
	}
	site.AddPorts(ports, release.Spec.Port)
	for _, b := range site.Find() {
		found = append(found, b.Message+"; "+b.Fix)
	}
	return found
}

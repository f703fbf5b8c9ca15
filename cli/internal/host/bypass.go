package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// ReadBypasses returns the Bypasses of an app's current release.
func ReadBypasses(ctx context.Context, api *client.Client, app *client.App, hosts []model.Host) []string {
	if !slices.ContainsFunc(hosts, func(h model.Host) bool { return lostRestrictions(h, model.Host{}) != "" }) {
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
	portOf := func(h model.Host) int { return cmp.Or(h.Port, release.Spec.Port) }
	for _, h := range hosts {
		all := lostRestrictions(h, model.Host{})
		if all == "" || h.RedirectTo != "" {
			continue
		}
		if isPublished(release, portOf(h)) {
			found = append(found, fmt.Sprintf("port %d of %s is also published, without the %s of %s; "+
				"publish it only at 127.0.0.1, or not at all", portOf(h), h.AppName, all, h.Name+h.Path))
		}
		for _, other := range hosts {
			lost := lostRestrictions(h, other)
			if lost != "" && other.RedirectTo == "" && portOf(other) == portOf(h) && sharesPages(hosts, h, other) {
				found = append(found, fmt.Sprintf("%s serves pages of %s without its %s; restrict both",
					other.Name+other.Path, h.Name+h.Path, lost))
			}
		}
	}
	return found
}

// lostRestrictions names the kinds of restriction that h has and other lacks.
func lostRestrictions(h, other model.Host) string {
	if len(other.Withheld) > 0 {
		return ""
	}
	var lost []string
	if len(h.Users) > 0 && len(other.Users) == 0 {
		lost = append(lost, "logins")
	}
	if len(h.AllowFrom) > 0 && len(other.AllowFrom) == 0 {
		lost = append(lost, "allow-from")
	}
	if h.ForwardAuth != "" && other.ForwardAuth == "" {
		lost = append(lost, "forward-auth")
	}
	return strings.Join(lost, " and ")
}

// isPublished reports whether other machines reach a TCP port of the replicas through a port of their node.
func isPublished(release *client.Release, port int) bool {
	ports := release.Spec.Runtime.Ports
	if p := release.Spec.Publish; p != nil && len(ports) == 0 {
		ports = []model.PortMapping{{Protocol: p.Protocol, Address: p.Address}}
	}
	return slices.ContainsFunc(ports, func(m model.PortMapping) bool {
		first := cmp.Or(m.Target, release.Spec.Port)
		return m.Protocol != model.UDP && !strings.HasPrefix(m.Address, "127.") &&
			first <= port && port < first+m.Size()
	})
}

// sharesPages reports whether other leads to paths of the app that h leads to. A longer path of the same name does not
// count: it is a deliberate exception.
func sharesPages(hosts []model.Host, h, other model.Host) bool {
	guarded, open := pathInApp(h), pathInApp(other)
	if !model.Within(guarded, open) {
		return other.Name != h.Name && model.Within(open, guarded)
	}
	request := other.Path + strings.TrimPrefix(guarded, open)
	return !slices.ContainsFunc(hosts, func(longer model.Host) bool {
		return longer.Name == other.Name && len(longer.Path) > len(other.Path) && model.Within(request, longer.Path)
	})
}

func pathInApp(h model.Host) string {
	if h.StripPath {
		return ""
	}
	return h.Path
}

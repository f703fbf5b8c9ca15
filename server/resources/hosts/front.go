package hosts

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// maxFronts limits the domains of an app whose front pages are requested, and also its forwarded ports.
const maxFronts = 4

// Front is a way by which visitors may come to an app: a domain, or a forwarded port that may speak HTTP. Rollouts and
// verdicts request the same fronts, and require those to work that have worked before the update.
type Front struct {
	// Name is NAME[/PATH], or the result of PortName. It stays the same when the front passes to another app.
	Name string
	// Host has the port and the protocol of the replica. It has no name for a forwarded port.
	Host model.Host

	publicPort int // 0 for a domain
}

// PortName returns the name of a forwarded port, such as "port 8000". If the node chooses the number, the name has the
// port in the replica and the app instead.
func PortName(app string, m model.PortMapping) string {
	if m.Port == 0 {
		return fmt.Sprintf("port %d of %s", m.Target, app)
	}
	return fmt.Sprint("port ", m.Port)
}

// IsPort reports whether the front is a forwarded port.
func (f Front) IsPort() bool { return f.publicPort != 0 }

// Judge compares the status of the front page with an earlier one, like pagecheck.Judge. muster doesn't know the host
// name under which visitors reach a forwarded port, so an app may reject our request on purpose there.
func (f Front) Judge(before, now int) pagecheck.Verdict {
	verdict := pagecheck.Judge(before, now)
	if f.IsPort() && verdict == pagecheck.Rejected && now != pagecheck.StatusLoop {
		return pagecheck.Denied
	}
	return verdict
}

func (f Front) page() *url.URL {
	if !f.IsPort() {
		return pagecheck.FrontPage(f.Host)
	}
	scheme := strings.ToLower(string(f.Host.Protocol))
	return &url.URL{Scheme: scheme, Host: fmt.Sprint("localhost:", f.publicPort), Path: "/"}
}

// FrontsOf returns the first domains and forwarded ports that lead to a replica.
func FrontsOf(v View, s *model.Service) []Front {
	release := appstate.Release(v, s.Replica.AppID, s.Replica.Release)
	return append(domainFronts(v, s, release), portFronts(v, release)...)
}

// FrontNamesOf returns the names of the fronts of an app that has no replica to ask.
func FrontNamesOf(v View, a *model.App) (names []string) {
	for _, h := range Of(v, a.ID) {
		names = append(names, keyOf(h))
	}
	for _, front := range portFronts(v, appstate.Release(v, a.ID, a.TargetRelease)) {
		names = append(names, front.Name)
	}
	return names
}

func domainFronts(v View, s *model.Service, release *model.Release) (fronts []Front) {
	served := appstate.RehearsedHosts(v, release)
	if len(served) == 0 {
		for _, h := range hostsOfRelease(v, s.Replica.AppID, s.Replica.Release) {
			if front := frontOf(h, s); front.Port != 0 && passesRequests(h) {
				served = append(served, front)
			}
		}
	}
	for _, h := range served[:min(len(served), maxFronts)] {
		fronts = append(fronts, Front{Name: keyOf(&h), Host: h})
	}
	return fronts
}

// frontOf returns a host with the port and the protocol of a replica.
func frontOf(h *model.Host, s *model.Service) model.Host {
	front, target := *h, targetOf(h, s.Replica.Release)
	front.Port, front.Protocol = cmp.Or(target.Port, s.Port), target.Protocol
	return front
}

// portFronts returns the forwarded ports of a release, which may be nil, that may speak HTTP. A port also counts if it
// did so in the current release, because a mistyped target has no usual number. Other ports get no request.
func portFronts(v View, release *model.Release) (fronts []Front) {
	if release == nil {
		return nil
	}
	app := appstate.App(v, release.AppID)
	if app == nil {
		return nil
	}
	current := cmp.Or(appstate.Release(v, app.ID, app.CurrentRelease), release)
	for _, m := range release.Spec.Ports() {
		name := PortName(app.Name, m)
		protocol := pagecheck.GuessProtocol(m, release.Spec.Port, release.Spec.Checks)
		for _, before := range current.Spec.Ports() {
			if PortName(app.Name, before) == name && pagecheck.IsSingleTCP(m) {
				protocol = cmp.Or(protocol, pagecheck.GuessProtocol(before, current.Spec.Port, current.Spec.Checks))
			}
		}
		isListed := slices.ContainsFunc(fronts, func(f Front) bool { return f.Name == name }) // at another address
		if protocol != "" && !isListed && len(fronts) < maxFronts {
			host := model.Host{Port: m.Target, Protocol: protocol}
			fronts = append(fronts, Front{Name: name, Host: host, publicPort: cmp.Or(m.Port, m.Target)})
		}
	}
	return fronts
}

// ChooseReplica returns the replica of an app whose pages to request, and prefers one that gets visitors. It returns nil
// if none can be asked.
func ChooseReplica(v View, app model.AppID) (chosen *model.Service) {
	for s := range v.ReplicasOf(app) {
		if s.Replica.Number == 0 || !CanProbe(v, s) {
			continue
		}
		if s.Replica.Serving {
			return s
		}
		chosen = s
	}
	return chosen
}

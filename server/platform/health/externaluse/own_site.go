package externaluse

import (
	"cmp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

const domains = state.Kind[model.Host](model.KindHost)

// monitorsOwnSite reports whether an external service stands for a domain of this cluster, or for a port that a project
// publishes. The port matters: the mail server at shop.example:25 is a real dependency of the site at shop.example.
func (x *Index) monitorsOwnSite(project string, service *model.Service) bool {
	address := canonicalHost(service.Address())
	isOwn := func(name string, port int) bool {
		if x.isDomain(name) && x.isIngressPort(port) {
			return true
		}
		return x.isOwnMachine(address) && x.isPublishedBy(project, port)
	}
	isOwnCheck := func(check model.Check) bool {
		port := cmp.Or(check.Port, service.Port)
		name, _, _ := strings.Cut(check.Host, ":")
		return port != 0 && isOwn(cmp.Or(canonicalHost(name), address), port)
	}
	return isOwn(address, service.Port) || slices.ContainsFunc(service.Checks, isOwnCheck)
}

// isDomain reports whether the ingress serves a name, or a path of it.
func (x *Index) isDomain(name string) bool {
	for _, served := range []string{name, routing.Wildcard(name)} {
		if domains.Row(x.view, served) != nil {
			return true
		}
		for range domains.Under(x.view, served+"/") {
			return true
		}
	}
	return false
}

// isIngressPort is also true for 0, which is the port of a service that has none.
func (x *Index) isIngressPort(port int) bool {
	if port == 0 || port == 80 || port == 443 { // a router may forward these to other ports
		return true
	}
	for node := range x.view.LiveNodes() {
		if httpPort, httpsPort := node.IngressPorts(); port == httpPort || port == httpsPort {
			return true
		}
	}
	return false
}

// isOwnMachine reports whether an IP address or a host name is known to lead to a node.
func (x *Index) isOwnMachine(address string) bool {
	for node := range x.view.LiveNodes() {
		if slices.Contains([]string{node.Addr, node.PublishAddress(), canonicalHost(node.Hostname)}, address) {
			return true
		}
	}
	return isLoopback(address) || x.isDomain(address)
}

// isPublishedBy reports whether an app of a project publishes a TCP port of its node.
func (x *Index) isPublishedBy(project string, port int) bool {
	var published []model.PortMapping
	for app := range appstate.AppsIn(x.view, model.ProjectName(project)) {
		for _, release := range activeReleases(x.view, app) {
			published = append(published, release.Spec.Ports()...)
		}
		for replica := range x.view.ReplicasOf(app.ID) { // only replicas know the ports that the server has chosen
			published = append(published, replica.Ports()...)
		}
	}
	return slices.ContainsFunc(published, func(ports model.PortMapping) bool {
		return ports.Protocol != model.UDP && ports.Port != 0 && ports.Port <= port && port < ports.Port+ports.Size()
	})
}

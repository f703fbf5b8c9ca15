package describe

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
)

// AppAddresses returns the published addresses of an app's current release, alone and with who reaches them.
func AppAddresses(
	ctx context.Context, cli *kit.CLI, api *client.Client, o *client.App,
) (addresses, described []string) {
	current := &client.Deployment{App: o, Release: &client.Release{Number: o.CurrentRelease}}
	return DeploymentAddresses(ctx, cli, api, current)
}

// DeploymentAddresses returns the published addresses of a deployment's replicas that get requests: alone for programs,
// and with who reaches them for people.
func DeploymentAddresses(
	ctx context.Context, cli *kit.CLI, api *client.Client, d *client.Deployment,
) (addresses, described []string) {
	services, _ := api.AppServices(ctx, d.App.ID) // the deployment has succeeded in any case
	addresses = []string{}
	for _, s := range services {
		if s.Node == nil || s.Status != model.ServiceRunning || !s.Replica.Serving ||
			s.Replica.Release != d.Release.Number {
			continue
		}
		for _, m := range s.Ports {
			at, audience := Listener(cli, s, m.Address)
			if address := formatAddress(s, m, at); !slices.Contains(addresses, address) {
				addresses = append(addresses, address)
				described = append(described, address+" ("+audience+")")
			}
		}
	}
	return addresses, described
}

// formatAddress returns a URL if the port is known to speak HTTP, and HOST:PORT otherwise.
func formatAddress(s *client.Service, m model.PortMapping, at string) string {
	address := net.JoinHostPort(at, NodePorts(m))
	switch pagecheck.ProtocolOf(m, s.Port, s.Checks) {
	case model.HostHTTPS:
		return "https://" + address + "/"
	case model.HostHTTP:
		return "http://" + address + "/"
	}
	return address
}

// NodePorts returns the node port of a mapping, or its range of ports.
func NodePorts(m model.PortMapping) string {
	last := m.NodePort()
	if m.Size() == 1 {
		return last.String()
	}
	last.Port += m.Size() - 1
	return strconv.Itoa(m.Port) + "-" + last.String()
}

package agent

import (
	"context"
	"errors"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/model"
)

// limitedPorts is a deploy.Ports that publishes at one address by default; "": at all addresses.
type limitedPorts interface{ DefaultAddress() string }

// portReserver is a deploy.Ports that knows which ports muster needs on this machine.
type portReserver interface{ ReservedPorts() []model.ReservedPort }

// features returns the features of this agent on its node.
func (a *Agent) features() []string {
	features := slices.Concat(model.Features(), a.traffic.DirectoryFeatures(), a.portFeatures(),
		a.volumes.Features(), a.traffic.RouteFeatures(), a.sessions.Features(), []string{agentport.SocketNudges})
	if host, ok := a.options.Driver.(driver.UserNamespaces); ok && host.CheckUserNamespaces() != nil {
		features = slices.DeleteFunc(features, func(name string) bool { return name == model.FeatureUserNamespace })
	}
	if a.movedPort() != 0 {
		features = append(features, agentport.Moved)
	}
	return features
}

// portFeatures returns the features that depend on the node's ports.
func (a *Agent) portFeatures() (features []string) {
	if ports, ok := a.options.Deploy.Ports.(limitedPorts); ok && ports.DefaultAddress() != "" {
		features = append(features, model.PublishFeature(ports.DefaultAddress()))
	}
	if ports, ok := a.options.Deploy.Ports.(portReserver); ok {
		for _, p := range ports.ReservedPorts() {
			features = append(features, p.Feature())
		}
	}
	return features
}

// hostPaths returns the host's paths that instances may mount.
func (a *Agent) hostPaths() []string {
	if host, ok := a.options.Driver.(driver.Volumes); ok {
		return host.HostPaths()
	}
	return nil
}

// diskLimits reports whether the size of disks can be limited.
func (a *Agent) diskLimits(ctx context.Context) bool {
	host, ok := a.options.Driver.(driver.Disks)
	return ok && host.DiskLimits(ctx) == nil
}

// checkAbilities returns an error if the driver lacks an ability that the assignment needs.
func (a *Agent) checkAbilities(w *model.Assignment) error {
	if _, ok := a.options.Driver.(driver.Volumes); !ok && len(w.Volumes) > 0 {
		return errors.New("this node does not support volumes: launch the instance on another node")
	}
	if _, ok := a.options.Driver.(driver.Leases); !ok && w.Lease > 0 {
		return errors.New("this node cannot enforce leases, which exclusive apps need")
	}
	if _, ok := a.options.Driver.(driver.UserNamespaces); !ok && w.Runtime.HasUserNamespace() {
		return errors.New("this node cannot give instances a user namespace: launch the instance on another node")
	}
	if _, ok := a.options.Driver.(driver.Disks); !ok && w.DiskLimitMB > 0 {
		return errors.New("this node cannot limit disks: launch the instance on another node, or without a limit")
	}
	return nil
}

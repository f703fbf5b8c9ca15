package agent

import "github.com/muster-cloud/muster/model"

// limitedPorts is a deploy.Ports that publishes at one address by default; "": at all addresses.
type limitedPorts interface{ DefaultAddress() string }

// portReserver is a deploy.Ports that knows which ports muster needs on this machine.
type portReserver interface{ ReservedPorts() []model.ReservedPort }

// networkFeatures returns the features that depend on the node's router and ports.
func (a *Agent) networkFeatures() (features []string) {
	if _, ok := a.o.Router.(directoryConsumer); ok {
		features = append(features, model.FeatureForwarding)
	}
	if _, ok := a.o.Registry.(directoryReporter); ok && len(a.directory.consumers) > 0 {
		features = append(features, model.FeatureDirectoryReports)
	}
	if ports, ok := a.o.Deploy.Ports.(limitedPorts); ok && ports.DefaultAddress() != "" {
		features = append(features, model.PublishFeature(ports.DefaultAddress()))
	}
	if ports, ok := a.o.Deploy.Ports.(portReserver); ok {
		for _, p := range ports.ReservedPorts() {
			features = append(features, p.Feature())
		}
	}
	return features
}

package traffic

import "github.com/muster-cloud/muster/model"

// DirectoryFeatures returns the node's features that depend on the directory. Call it after Prepare.
func (p *Part) DirectoryFeatures() (features []string) {
	if _, ok := p.o.Router.(DirectoryConsumer); ok {
		features = append(features, model.FeatureForwarding)
	}
	if _, ok := p.o.Driver.(DirectoryConsumer); ok {
		features = append(features, model.FeatureFeedNames, model.FeatureFeedNamesOfApps)
	}
	if _, ok := p.o.Registry.(directoryReporter); ok && len(p.directory.consumers) > 0 {
		features = append(features, model.FeatureDirectoryReports)
	}
	return features
}

// RouteFeatures returns the features of the node's ingress and of its paths to other nodes. Call it after Prepare.
func (p *Part) RouteFeatures() (features []string) {
	if s := p.ingress; s != nil {
		features = append(features, model.IngressFeature(s.settings.HTTPPort, s.settings.HTTPSPort))
	}
	if p.newPathExchange() != nil {
		features = append(features, model.FeaturePaths)
	}
	return features
}

package registry

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster"
)

// featuresOf returns the features that an agent needs to run these services in the instance. It skips nil services.
func featuresOf(i *muster.Instance, services ...*muster.Service) (features []string) {
	writable := func(m muster.VolumeMount) bool { return m.Name != "" && !m.ReadOnly }
	healthCheck := func(c muster.Check) bool { return c.Kind == muster.HealthCheck || c.StartPeriod > 0 }
	if len(i.AddedCapabilities) > 0 {
		features = append(features, muster.FeatureOCIImages)
	}
	if i.Lease > 0 {
		features = append(features, muster.FeatureLeases)
	}
	for _, s := range services {
		if s == nil || s.Gone() {
			continue
		}
		if s.StopSignal != "" || slices.ContainsFunc(s.Checks, healthCheck) || slices.ContainsFunc(s.EnvNames, hasDot) {
			features = append(features, muster.FeatureOCIImages)
		}
		if s.SharedPort() != "" {
			features = append(features, muster.FeatureSharedPorts)
		}
		if s.Restart.OnCheck {
			features = append(features, muster.FeatureRestartOnCheck)
		}
		// Deploying into an existing instance with volumes works with every agent.
		if s.OwnsInstance && slices.ContainsFunc(i.Volumes, writable) {
			features = append(features, muster.FeatureServiceVolumes)
		}
		if muster.UploadChecksum(s.DeployURL) != "" {
			features = append(features, muster.FeatureUploads)
		}
	}
	return features
}

func hasDot(name string) bool { return strings.Contains(name, ".") }

// lacking returns the reason against a node that lacks one of the features, or "".
func lacking(n *muster.Node, features []string) string {
	for _, feature := range features {
		if !slices.Contains(n.Features, feature) {
			return fmt.Sprintf("its agent lacks the feature %s: upgrade muster on the node", feature)
		}
	}
	return ""
}

// checkFeatures refuses a new service that the agent of its instance cannot run.
func checkFeatures(v View, i *muster.Instance, s *muster.Service) error {
	n := v.NodeByUID(i.NodeUID)
	if n == nil {
		return nil // placement checks the services of a waiting instance
	}
	if reason := lacking(n, featuresOf(i, s)); reason != "" {
		return muster.Errorf(muster.Conflict, "instance %s is on node %s, and %s", i.ID, n.ID, reason)
	}
	return nil
}

package base

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/sshkeys"
	"github.com/muster-cloud/muster/model"
)

// RequiredFeatures returns the features that an agent needs to run these services in the instance. It skips nil
// services.
func RequiredFeatures(i *model.Instance, services ...*model.Service) (features []string) {
	writable := func(m model.VolumeMount) bool { return m.Name != "" && !m.ReadOnly }
	if len(i.AddedCapabilities) > 0 {
		features = append(features, model.FeatureOCIImages)
	}
	if model.NeedsExtendedMounts(i.Volumes) {
		features = append(features, model.FeatureExtendedMounts)
	}
	if slices.ContainsFunc(i.Volumes, model.VolumeMount.NeedsMountOptions) {
		features = append(features, model.FeatureMountOptions)
	}
	if i.Root != nil {
		features = append(features, model.FeatureRootVolumes)
	}
	if i.FirstBoot != nil {
		features = append(features, model.FeatureFirstBoot)
	}
	if i.NodeUID == "" && slices.ContainsFunc(i.SSHKeys(), sshkeys.HasOptions) {
		features = append(features, model.FeatureSSHKeyOptions)
	}
	clonesAttachedVolumes := i.Root != nil && i.Root.Cloning != nil && len(i.Root.Cloning.Volumes) > 1
	if clonesAttachedVolumes && len(i.SSHKeys()) > 0 {
		features = append(features, model.FeatureCloneKeys)
	}
	if i.StopGrace != nil {
		features = append(features, model.Runtime{StopGrace: i.StopGrace}.RequiredFeatures()...)
	}
	if i.UserNamespace {
		features = append(features, model.FeatureUserNamespace)
	}
	if i.Nesting {
		features = append(features, model.FeatureNesting)
	}
	if i.Ephemeral {
		features = append(features, model.FeatureEphemeral)
	}
	if i.Project != "" { // a restored server would otherwise find it in the default project, which is open
		features = append(features, model.FeatureInstanceRecords)
	}
	if i.Attach {
		features = append(features, model.FeatureAttach)
	}
	if i.Lease > 0 {
		features = append(features, model.FeatureLeases)
	}
	for _, s := range services {
		if s == nil || s.Gone() {
			continue
		}
		if s.StopSignal != "" || slices.ContainsFunc(s.EnvNames, HasDot) {
			features = append(features, model.FeatureOCIImages)
		}
		features = append(features, s.Runtime.RequiredFeatures()...)
		if s.SharedPort() != "" {
			features = append(features, model.FeatureSharedPorts)
		}
		for _, check := range s.Checks {
			features = append(features, check.RequiredFeatures()...)
		}
		if s.Restart.OnCheck {
			features = append(features, model.FeatureRestartOnCheck)
		}
		// Deploying into an existing instance with volumes works with every agent.
		if s.OwnsInstance && slices.ContainsFunc(i.Volumes, writable) {
			features = append(features, model.FeatureServiceVolumes)
		}
		if model.UploadChecksum(s.DeployURL) != "" {
			features = append(features, model.FeatureUploads)
		}
	}
	return features
}

// HasDot reports whether the name of a variable contains a dot.
func HasDot(name string) bool { return strings.Contains(name, ".") }

// MissingFeature returns the reason against a node that lacks one of the features, or "".
func MissingFeature(n *model.Node, features []string) string {
	for _, feature := range features {
		if slices.Contains(n.Features, feature) {
			continue
		}
		if IsSimulated(n) && feature == model.FeatureForwarding {
			continue // nobody can connect to its instances
		}
		if IsSimulated(n) {
			return "it is simulated, and so lacks the feature " + feature
		}
		if feature == model.FeatureUserNamespace {
			return "it cannot give instances a user namespace: upgrade muster on the node, and run muster doctor there"
		}
		return fmt.Sprintf("its agent lacks the feature %s: upgrade muster on the node", feature)
	}
	return ""
}

// CheckFeatures refuses a new service that the agent of its instance cannot run.
func CheckFeatures(v View, i *model.Instance, s *model.Service) error {
	n := v.NodeByUID(i.NodeUID)
	if n == nil {
		return nil // placement checks the services of a waiting instance
	}
	if need := ContainerNeed(s); need != "" && IsSimulated(n) {
		return SimulatedNodeError(model.Conflict, n, need)
	}
	return RequireFeatures(v, i, RequiredFeatures(i, s)...)
}

// RequireFeatures returns CONFLICT if the agent of an instance lacks one of the features.
func RequireFeatures(v View, i *model.Instance, features ...string) error {
	n := v.NodeByUID(i.NodeUID)
	if n == nil {
		return nil // placement checks a waiting instance
	}
	if reason := MissingFeature(n, features); reason != "" {
		return model.Errorf(model.Conflict, "instance %s is on node %s, and %s", i.ID, n.ID, reason)
	}
	return nil
}

package muster

// The features that agents advertise in Node.Features. An agent ignores settings that it does not know, so a service
// that needs a feature is placed only on nodes that have it.
const (
	FeatureRestartOnCheck = "restart-on-check" // applies RestartPolicy.OnCheck
	FeatureServiceVolumes = "service-volumes"  // makes the user of a service the owner of its volumes
	FeatureUploads        = "uploads"          // downloads the files of a service from the server
)

// MaxFeatures is the maximum number of features of a node.
const MaxFeatures = 256

// Features lists the features of the agents of this version, sorted.
func Features() []string {
	return []string{FeatureRestartOnCheck, FeatureServiceVolumes, FeatureUploads}
}

// checkFeatures accepts unknown names, because an agent can be newer than its server.
func checkFeatures(features []string) error {
	if len(features) > MaxFeatures {
		return InvalidField("features", "there are %d, at most %d are allowed", len(features), MaxFeatures)
	}
	for _, name := range features {
		if err := CheckName("features", name); err != nil {
			return err
		}
	}
	return nil
}

package model

import (
	"runtime"
	"slices"
	"strings"
)

// The features that agents advertise in Node.Features. An agent ignores settings that it does not know, so a service
// that needs a feature is placed only on nodes that have it. The tags of Runtime name further features.
const (
	FeatureLeases         = "leases"           // stops an exclusive app's replica whose lease expires
	FeatureOCIImages      = "oci-images"       // also capabilities, stop signals, HEALTHCHECK and exec's tools
	FeatureRestartOnCheck = "restart-on-check" // applies RestartPolicy.OnCheck
	FeatureServiceVolumes = "service-volumes"  // makes the user of a service the owner of its volumes
	FeatureSharedPorts    = "shared-ports"     // spreads a node port over the replicas of an app
	FeatureUploads        = "uploads"          // downloads the files of a service from the server
	FeatureVolumeTasks    = "volume-tasks"     // backs up, restores and renames volumes
	// FeatureAppSessions covers commands with the variables of a service, one-off instances and forwarded connections.
	FeatureAppSessions = "app-sessions"
	// FeatureCheckHost is advertised by agents that send Check.Host.
	FeatureCheckHost = "check-host"
	// FeatureCheckHeaders is advertised by agents that send Check.Headers.
	FeatureCheckHeaders = "check-headers"
	// FeatureCheckGRPC is advertised by agents that run checks of the kind GRPC.
	FeatureCheckGRPC = "check-grpc"
	// FeatureRestic is advertised while restic is installed on the node.
	FeatureRestic = "restic"
	// FeatureVolumeIDs is advertised by agents that store an id with each volume, and check it before each use.
	FeatureVolumeIDs = "volume-ids"
	// FeatureExtendedMounts covers subpaths, one volume at several paths, mounts below /run, and more than 16 mounts.
	FeatureExtendedMounts = "extended-mounts"
	// FeatureNames covers names, the stable addresses of apps, and probes.
	FeatureNames = "names"
	// FeatureFeedNames means that instances on the node resolve the names of external services below feed.internal.
	FeatureFeedNames = "feed-names"
	// FeatureFeedNamesOfApps means that those instances also resolve a name that only the replicas of an app have.
	FeatureFeedNamesOfApps = "feed-names-of-apps"
	// FeatureFilter is advertised by agents that protect the instances of closed projects.
	FeatureFilter = "filter"
	// FeatureFirstBoot is advertised by agents that apply Assignment.FirstBoot.
	FeatureFirstBoot = "first-boot"
	// FeatureRescue is advertised by agents that apply Assignment.Rescue.
	FeatureRescue = "rescue"
	// FeatureNesting is advertised by agents that apply Assignment.Nesting.
	FeatureNesting = "nesting"
	// FeatureServiceUpdates means that the agent applies new ports and checks of a registered service.
	FeatureServiceUpdates = "service-updates"
	// FeatureSSHKeyOptions means that the options of an ssh key, such as command=, also hold in an image with cloud-init.
	FeatureSSHKeyOptions = "ssh-key-options"
	// FeatureCloneKeys means that the ssh keys of a clone also replace those in its attached volumes.
	FeatureCloneKeys = "clone-keys"
	// FeatureVolumeChoice means that the agent keeps an app on its data if a symbolic link leads one of the app's
	// mounts and a VOLUME of its image to one directory. Older agents choose between the two by their paths.
	FeatureVolumeChoice = "volume-choice"
	// FeatureEphemeral is advertised by agents that apply Assignment.Ephemeral.
	FeatureEphemeral = "ephemeral"
	// FeatureInstanceRecords is advertised by agents that keep Assignment.Record, and report it.
	FeatureInstanceRecords = "instance-records"
	// FeatureAttach is advertised by agents that apply Assignment.Attach and ExecRequest.Attach.
	FeatureAttach = "attach"
	// FeatureLaunchPauses means that the condition LAUNCHES_FAILING expires. Older agents end it only with a launch.
	FeatureLaunchPauses = "launch-pauses"
)

// MaxFeatures is the maximum number of features of a node.
const MaxFeatures = 256

// Features lists the features of the agents of this version, sorted.
func Features() []string {
	features := append(runtimeFeatures(),
		architectureFeature+runtime.GOARCH, FeatureAppSessions, FeatureCheckHost, FeatureIsolation,
		FeatureCheckHeaders, FeatureCheckGRPC,
		FeatureLeases, FeatureOCIImages, FeatureRestartOnCheck, FeatureServiceVolumes, FeatureSharedPorts,
		FeatureUploads, FeatureVolumeTasks, FeatureExtendedMounts, FeatureMountOptions, FeatureHostRules,
		FeatureHostDelivery, FeatureFirstBoot, FeatureRescue, FeatureServiceUpdates, FeatureSSHKeyOptions, FeatureNesting,
		FeatureCloneKeys, FeatureVolumeKeys, FeatureVolumeChoice, FeatureSystemContainers, FeatureEphemeral,
		FeatureLaunchPauses, FeatureInstanceRecords,
	)
	slices.Sort(features)
	return features
}

// architectureFeature is the prefix of the feature that names the architecture of a node, as in arch-arm64.
const architectureFeature = "arch-"

// Architecture returns the node's architecture, such as amd64. It returns "" if its agent does not report it.
func (n *Node) Architecture() string { return n.featureValue(architectureFeature) }

// featureValue returns the rest of the node's first feature with that prefix, or "".
func (n *Node) featureValue(prefix string) string {
	for _, feature := range n.Features {
		if value, ok := strings.CutPrefix(feature, prefix); ok {
			return value
		}
	}
	return ""
}

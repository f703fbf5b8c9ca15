package volumes

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// BindHomeOf returns the node of an instance with the bind mounts to which it writes data, or nil if it has none.
func BindHomeOf(i *model.Instance) *model.BindHome {
	paths := writtenHostPaths(i)
	if len(paths) == 0 {
		return nil
	}
	return &model.BindHome{Node: i.NodeUID, Paths: paths}
}

// NodeOfBindHome returns the node that has the data of a new instance, and the bind mount with that data. home says
// where the instance's app or job has written before, and may be nil.
//
// It returns nil if the instance writes to other paths, or if a person has chosen otherwise: by naming a node, by a
// selector that excludes the node, or by removing the node from the cluster.
func NodeOfBindHome(v View, home *model.BindHome, i *model.Instance) (node *model.Node, path string) {
	if home == nil || i.PinnedNode != "" {
		return nil, ""
	}
	node = v.NodeByUID(home.Node)
	if node == nil || node.Status == model.Removed || node.Forgotten || !node.Labels.Matches(i.NodeSelector) {
		return nil, ""
	}
	for _, path := range writtenHostPaths(i) {
		overlaps := func(written string) bool { return model.Within(path, written) || model.Within(written, path) }
		if slices.ContainsFunc(home.Paths, overlaps) {
			return node, path
		}
	}
	return nil, ""
}

func writtenHostPaths(i *model.Instance) (paths []string) {
	for _, m := range i.Volumes {
		if m.HostPath != "" && !m.ReadOnly && holdsData(m) {
			paths = append(paths, m.HostPath)
		}
	}
	return paths
}

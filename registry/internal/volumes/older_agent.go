package volumes

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// WhyAgentTooOld returns why the data of some volumes must not be brought to a node, or "". Moves, recoveries, copies,
// restores and test restores ask it before they choose a node.
//
// A symbolic link in an image can lead a mount of an app and a volume for the image's VOLUME to one directory. Agents
// with FeatureVolumeChoice then choose the volume that has the data. Older agents choose by the paths, and can start
// the app on the empty volume. The server cannot see links, so it keeps every app with both kinds of mounts from going
// from a newer agent to an older one. Data that was last on an older agent may go anywhere.
func WhyAgentTooOld(v View, n *model.Node, names ...string) string {
	if choosesVolumes(n) {
		return ""
	}
	v.Scope = state.Scope{}
	for _, name := range names {
		if !IsOnNode(v, n, name) && mayCompete(v, name) && mayComeFromNewerAgent(v, name) {
			return fmt.Sprintf("its agent could start the app of %s on another volume, which muster has added for a "+
				"VOLUME of the image: upgrade the agent of %s first", name, n.ID)
		}
	}
	return ""
}

func choosesVolumes(n *model.Node) bool {
	return slices.Contains(n.Features, model.FeatureVolumeChoice)
}

// mayCompete reports whether an app of a volume has both mounts of its own and volumes for its image. If no app has the
// volume now, one may return with up or a rollback, so it counts if it has the name of a volume for an image.
func mayCompete(v View, name string) bool {
	if apps := AppsOf(v, name); len(apps) > 0 {
		hasBoth := func(set Set) bool { return len(set.Release.OwnVolumes()) > 0 && len(set.Release.Spec.Volumes) > 0 }
		return slices.ContainsFunc(apps, func(a *model.App) bool { return slices.ContainsFunc(SetsOf(v, a), hasBoth) })
	}
	owner := core.ValueOrZero(v.VolumeRecord(name)).Owner
	replica, isNamedAfterApp := strings.CutPrefix(name, strings.ReplaceAll(owner, "/", ".")+"-")
	return isNamedAfterApp && strings.IndexFunc(replica, unicode.IsDigit) == 0
}

// mayComeFromNewerAgent reports whether the last node of a volume has FeatureVolumeChoice, or is unknown. The backups
// of a deleted volume can be from any node.
func mayComeFromNewerAgent(v View, name string) bool {
	if holders := HoldingNodes(v, name); len(holders) > 0 {
		return slices.ContainsFunc(holders, choosesVolumes)
	}
	record := core.ValueOrZero(v.VolumeRecord(name))
	if record.Home == "" {
		return len(record.Backups) > 0 && slices.ContainsFunc(slices.Collect(v.Nodes()), choosesVolumes)
	}
	home := v.NodeByUID(record.Home)
	return home == nil || len(home.Features) == 0 || choosesVolumes(home)
}
